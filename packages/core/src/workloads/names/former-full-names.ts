/** The full names that renames have taken from a volume or a job. By them a volume finds the backups that were made under another id. */

export interface FormerFullName {
  readonly name: string;
  /** The time of the rename. Another application may have had the name afterwards. */
  readonly until: number;
}

export const formerFullNamesMax = 9;

export function withFormerFullName<Row extends { readonly formerFullNames?: readonly FormerFullName[] }>(
  row: Row,
  name: string,
  until: number,
): Row {
  const others = (row.formerFullNames ?? []).filter((former) => former.name !== name);
  return { ...row, formerFullNames: [...others, { name, until }].slice(-formerFullNamesMax) };
}
