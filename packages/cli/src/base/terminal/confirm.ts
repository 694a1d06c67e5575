import { exit, Failure } from "./failure.ts";
import type { Shell } from "./shell.ts";

/** By a command's shell: the full names of the ids that its arguments became. */
const fullNames = new WeakMap<object, Map<string, string>>();

/** A person who has typed `blog/db` is then asked about `blog/db`, and not about an id that looks like another application's service. */
export function recordFullName(shell: Shell, id: string, fullName: string): void {
  fullNames.set(shell, (fullNames.get(shell) ?? new Map<string, string>()).set(id, fullName));
}

const withFullNames = (shell: Shell, text: string): string =>
  text.replaceAll(/[\w/-]+(?:\.[\w-]+)*/g, (word) => fullNames.get(shell)?.get(word) ?? word);

/**
 * Asks a person to type `id` before something is destroyed. Without a terminal there is nobody to ask: then only the
 * flag --yes counts.
 */
export async function confirmByName(shell: Shell, question: string, id: string, yes: boolean): Promise<void> {
  if (yes) return;
  const what = withFullNames(shell, question);
  const word = withFullNames(shell, id);
  if (!shell.inIsTerminal) throw noTerminal(what, "--yes");
  const typed = await shell.ask(`${what}.\nType ${word} to go on: `);
  if (typed.trim() !== word) throw new Failure(exit.rejected, "not confirmed: nothing was changed", `the word was ${word}`);
}

/** Asks for a yes before something is changed that can be undone. A script is refused, and told the `flag` that gives `yes`. */
export async function confirm(
  shell: Pick<Shell, "ask"> & Partial<Shell>,
  what: string,
  yes: boolean,
  flag = "--yes",
): Promise<void> {
  if (yes) return;
  if (shell.inIsTerminal === false) throw noTerminal(what, flag);
  const typed = await shell.ask(`${what}. Go on? [y/N] `);
  if (!/^y(es)?$/i.test(typed.trim())) throw new Failure(exit.rejected, "not confirmed: nothing was changed", "");
}

const noTerminal = (what: string, flag: string): Failure =>
  new Failure(exit.rejected, `${what}, and there is no terminal to confirm it on`, `add ${flag} if this is what you want`);
