import type { Invocation } from "./command.ts";

/** The command line for another command that runs as a step of this one: it has these flags too, and prints for people. */
export function withFlags(call: Invocation, flags: Readonly<Record<string, string | boolean>>): Invocation {
  return {
    ...call,
    output: "table",
    text: (flag) => (flag in flags ? String(flags[flag]) : call.text(flag)),
    switched: (flag) => (flag in flags ? flags[flag] === true : call.switched(flag)),
  };
}
