/** `--stale`, which stands for the API's `?consistency=stale`. */
import type { CommandSpec, Flag, Invocation } from "./command.ts";

export const stale: Flag = { name: "stale", kind: "switch", about: "read what one member has, without a quorum" };

export const readQuery = (call: Invocation) => ({ consistency: call.switched("stale") ? "stale" : "linearizable" }) as const;

/** A member's hint that names the parameter, as one that can be typed. */
export function typableHint(hint: string, command: CommandSpec | undefined): string {
  if (!hint.includes("?consistency=stale")) return hint;
  const status = "aether cluster status shows who is there";
  return command?.flags.includes(stale) === true ? `add --stale to read what one member has; ${status}` : status;
}
