/** A command's first word, for a text that viewers read. People also write a whole command line as one word, so it ends at a space. */
export const programName = (firstWord: string): string => firstWord.replace(/\s.*/s, " …");
