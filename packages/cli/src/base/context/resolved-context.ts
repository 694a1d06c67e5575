/** Which cluster a running command speaks to. Every start of the program loads this file, so it imports only types. */
import type { Shell } from "../terminal/shell.ts";
import type { Context } from "./contexts.ts";

/** Each run of a command has a shell of its own. */
const contexts = new WeakMap<Shell, Context>();

export const recordResolvedContext = (shell: Shell, context: Context): void => void contexts.set(shell, context);

/** Undefined until the command has connected. */
export const resolvedContextOf = (shell: Shell): Context | undefined => contexts.get(shell);
