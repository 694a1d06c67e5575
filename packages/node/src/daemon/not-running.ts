/** The answer of a node that has no member taking part, whatever was asked of it. */
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Aetherd } from "./aetherd-process.ts";

export function notRunning({ phase }: Pick<Aetherd, "phase">): Rejection {
  const why = phase.kind === "running" ? "it has just begun to" : `${phase.kind}: ${phase.why}`;
  const hint =
    phase.kind === "vouching" && phase.stale !== undefined
      ? "try again, ask another node, or read with ?consistency=stale"
      : "try again, or ask another node";
  return reject("not_ready", `this node does not take part yet: ${why}`, hint);
}
