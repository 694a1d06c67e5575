/** The profile `clocks`: members date entries by the product's cluster clock, and their wall clocks are set wrong. */
import { makeStream } from "../world/stream.ts";

export interface ClocksPlan {
  /** How often the one wrong clock is corrected and another is set wrong. */
  readonly wrongPerS: number;
  /** In the last part of the faults all clocks run ahead for a while, and an operator sets the log's time back. */
  readonly misdates: boolean;
}

/**
 * Faults that such a run leaves out. Its rule holds while a quorum has a right clock beside the wrong one, so the voters stay the same three
 * or five. A recovered disk is a cluster of one, which follows its only clock.
 */
export const notWithClocks = [
  "skew",
  "growth",
  "drain",
  "joint",
  "leave",
  "change",
  "wipe",
  "rot",
  "oldDisk",
  "recover",
  "cloud",
] as const;

export function withClocks<P extends { readonly seed: number; readonly partitionsPerS: number }>(
  plan: P,
  forMs: number | undefined,
  off: (kind: "skew" | "crash", value: number) => number,
) {
  const draw = makeStream(plan.seed, "plan/clocks");
  const length = draw.between(8_000, 16_000);
  const clocks: ClocksPlan = { wrongPerS: off("skew", draw.between(0.2, 0.6)), misdates: draw.chance(off("skew", 0.5)) };
  return {
    ...plan,
    profile: "clocks" as const,
    forMs: forMs ?? length,
    members: draw.pick([3, 3, 3, 5]),
    // Members stay down for long, so that one which starts meanwhile hears no majority of right clocks.
    crashesPerS: off("crash", draw.between(0.02, 0.1)),
    restartsPerS: draw.between(0.3, 0.8),
    partitionsPerS: Math.min(0.2, plan.partitionsPerS),
    clocks,
  };
}
