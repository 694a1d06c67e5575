/** The source of the thread that checks hashes. The build replaces this module with one that holds all of thread-main.ts as a text. */
export const threadProgram = `import(${JSON.stringify(new URL("./thread-main.ts", import.meta.url).href)})`;
