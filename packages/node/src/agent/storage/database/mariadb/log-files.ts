/** The files of a binary log are numbered, as in aether-bin.000017. */

export interface LogPosition {
  readonly file: string;
  readonly offset: number;
}

const namePattern = /^(\w[\w.-]{0,100})\.(\d{6,10})$/;

/** Null for anything else. The server or a backup has chosen both texts. */
export function parsePosition(file = "", offset = ""): LogPosition | null {
  return namePattern.test(file) && /^\d{1,15}$/.test(offset) ? { file, offset: Number(offset) } : null;
}

export const baseOf = (file: string): string | undefined => namePattern.exec(file)?.[1];
export const numberOf = (file: string): number => Number(namePattern.exec(file)?.[2]);

/** The name under which pieces have the beginning of a file. */
export const headOf = (file: string): string => `${file}.head`;

/** Those of the same log as `file`, in their order. */
export const listSiblings = (names: readonly string[], file: string): readonly string[] =>
  names.filter((name) => baseOf(name) === baseOf(file)).toSorted((a, b) => numberOf(a) - numberOf(b));

/** Whether they begin with `first`, and lack no number. */
export const followWithoutGap = (files: readonly string[], first: string): boolean =>
  files.length > 0 && files.every((name, at) => numberOf(name) === numberOf(first) + at);
