import { readContexts } from "../base/context/contexts.ts";
import type { Complete } from "../base/terminal/command.ts";

export const complete: Complete = async (_kind, _typed, _call, shell) =>
  (await readContexts(shell.home)).contexts.map(({ name }) => name);
