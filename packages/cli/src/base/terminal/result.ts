import type { Invocation } from "./command.ts";
import type { Shell } from "./shell.ts";

/** A part of a result: its fields for `-o json`, and its words. */
export interface Shown {
  readonly fields: object;
  readonly text: string;
}

/** What a command came to, on stdout: one line of JSON for programs, one of words for people. */
export function printResult(call: Invocation, shell: Pick<Shell, "out">, value: object, words: string): void {
  shell.out(call.output === "json" ? `${JSON.stringify(value)}\n` : `${words}\n`);
}
