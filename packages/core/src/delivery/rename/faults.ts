/** What is wrong with a blueprint's `renamed_from` keys, whatever the cluster holds. The parser and the rule both ask here. */
import type { Renames } from "./commands.ts";

export interface RenameFault {
  /** The service or job that has the key. */
  readonly name: string;
  readonly message: string;
  readonly hint: string;
}

export function* renameFaults({ parts = [] }: Renames, declared: readonly { readonly name: string }[]): Iterable<RenameFault> {
  const isDeclared = (name: string): boolean => declared.some((each) => each.name === name);
  for (const [at, { from, to }] of parts.entries()) {
    const fault = (message: string, hint: string): RenameFault => ({ name: to, message, hint });
    if (!isDeclared(to)) yield fault(`${from} is renamed to ${to}, which the blueprint does not have`, "take that rename out");
    else if (from === to) yield fault(`${to} is renamed from itself`, "write the name that it had before");
    else if (isDeclared(from))
      yield fault(
        `${to} is renamed from ${from}, which the blueprint still has`,
        `deploy the rename first, then take renamed_from out and add the new ${from}; a swap goes through a third name`,
      );
    else if (parts.slice(0, at).some((earlier) => earlier.from === from || earlier.to === to))
      yield fault(`${from} or ${to} is in two renames`, "keep renamed_from on the one that is to get the data");
  }
}
