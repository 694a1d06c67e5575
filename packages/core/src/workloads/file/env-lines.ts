/** Lines of an env file, which env-file.ts and Compose read back to the same values. */

const escapes: Readonly<Record<string, string>> = { $: "$$", "\\": "\\\\", '"': '\\"', "\n": "\\n", "\r": "\\r" };

const formatLine = (name: string, value: string, special: RegExp): string =>
  `${name}="${value.replaceAll(special, (piece) => escapes[piece] ?? piece)}"\n`;

export const formatVariable = (name: string, value: string): string => formatLine(name, value, /[$\\"\n\r]/g);

/** For the value as a spec has it. `${` and `$${` mean the same there and in an env file. */
export const formatStoredVariable = (name: string, value: string): string => formatLine(name, value, /\$?\$\{|[$\\"\n\r]/g);
