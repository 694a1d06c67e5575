import { exit, Failure } from "./failure.ts";
import type { Shell } from "./shell.ts";

/**
 * Asks a person to type `word` before something is destroyed. Without a terminal there is nobody to ask: then only the
 * flag --yes counts.
 */
export async function confirmByName(shell: Shell, what: string, word: string, yes: boolean): Promise<void> {
  if (yes) return;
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
