/** The build replaces this module by one with the bundled text, because a daemon must need no other file (scripts/build/build.ts). */
export const converterProgram = `import(${JSON.stringify(new URL("./converter-main.ts", import.meta.url))})`;
