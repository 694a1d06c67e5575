/** The source of the thread that indexes a pack. The build replaces this module with one that holds all of index-thread.ts as a text. */
export const indexProgram = `import(${JSON.stringify(new URL("./index-thread.ts", import.meta.url).href)})`;
