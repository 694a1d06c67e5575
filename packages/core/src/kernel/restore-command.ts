/**
 * The command in the reason for which a plan keeps a thing. Reasons are part of a plan's digest, which must not depend on how its source was
 * named. So they leave the source open, and the answer fills it in.
 */
const openCommand = "aether backup restore COMMIT";

/** `thing` is NOUN/ID. */
export const restoreOnlyCommand = (thing: string): string => `${openCommand} --only ${thing}`;

export function withRestoreSource(
  why: string,
  { commit, index }: { readonly commit: string | null; readonly index: number },
): string {
  return why.replace(openCommand, `aether backup restore ${commit?.slice(0, 10) ?? `--at-index ${index}`}`);
}
