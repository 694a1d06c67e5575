/** Where variables were filled in. A search for their values cannot tell: a password is often also the name of its user. */
import { EnvFiles } from "@aether/core/internal/workloads/file/env-file";
import type { Computer } from "./computer.ts";

/** The value of a variable, or the part `text` of it, at the offset `at` of a longer text. */
export interface VariableUse {
  readonly variable: string;
  readonly text: string;
  readonly at: number;
  /** It is a line of a service's env file. */
  readonly isOfEnvFile?: true;
}

const mark = "\u0001";

/** `expanded` is `written` with `variables` filled in. It is expanded again, with each variable's name in place of its value. */
export function findUses(written: string, expanded: string, variables: Computer["env"]): readonly VariableUse[] {
  const names = (written.match(/\w+/g) ?? []).filter((name) => Object.hasOwn(variables, name));
  const marks = Object.fromEntries(names.map((name) => [name, variables[name] && mark + name + mark]));
  const marked = new EnvFiles(marks).expand(written, "");
  const uses: VariableUse[] = [];
  let done = "";
  for (const [index, piece] of (typeof marked === "string" ? marked : "").split(mark).entries()) {
    const text = index % 2 === 0 ? piece : (variables[piece] ?? "");
    if (index % 2 === 1) uses.push({ variable: piece, text, at: done.length });
    done += text;
  }
  // A text that has the mark itself cannot be taken apart, so all of it counts as a variable's.
  return done === expanded ? uses : [{ variable: "text", text: expanded, at: 0 }];
}

/** The uses in a text that is made of another: `offsets` has, for each character of `text`, its place in the other. */
export function carryUses(uses: readonly VariableUse[], text: string, offsets: readonly number[]): readonly VariableUse[] {
  return uses.flatMap((use) => {
    const isInside = (offset: number): boolean => offset >= use.at && offset < use.at + use.text.length;
    const at = offsets.findIndex(isInside);
    return at === -1 ? [] : { ...use, text: text.slice(at, offsets.findLastIndex(isInside) + 1), at };
  });
}
