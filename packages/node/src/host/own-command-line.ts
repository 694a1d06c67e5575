export type CommandLine = readonly [string, ...string[]];

/** What starts this program again, with the same options of Node and the same arguments. */
export const ownCommandLine = (): CommandLine => [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
