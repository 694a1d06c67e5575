/** Gives the deadman's shell scripts their values. Their files and rules are in docs/internals/fencing.md. */
import { killAfterMs, stopMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { uncoveredLine } from "../../workloads/runtime/guard.ts";

const gateSource = embed(import.meta.url, "./gate.sh");

/** The deadman acts this long after the lease's end, so that a working agent can stop its singletons first. */
const headStartMs = 300;
/** How long after the lease's end the watchdog may be fed. The last second is a margin between reading the clock and writing to the device. */
const feedMsMax = stopMs - 1_000;

export const deadmanScript = fillScript(embed(import.meta.url, "./deadman.sh"), {
  head_start_ms: headStartMs,
  kill_after_ms: killAfterMs,
  feed_ms_max: feedMsMax,
});

export const gateScript = (folder: string, id: string, cover: string, startsUntil: number): string =>
  fillScript(gateSource, {
    refusal: uncoveredLine,
    folder,
    id,
    cover,
    starts_until: Math.floor(startsUntil),
  });
