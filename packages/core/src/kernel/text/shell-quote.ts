/** One word of a POSIX shell, whatever the text is. */
export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

/** For a hint that is typed into a shell: quoted only where it must be. A leading ~ stays the home folder. */
export const shellWord = (text: string): string => (/^[\w./~+:@%,=-]+$/.test(text) ? text : quoted(text));
