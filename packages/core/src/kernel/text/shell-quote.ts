/** One word of a POSIX shell, whatever the text is. */
export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;
