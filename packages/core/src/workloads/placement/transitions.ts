/** A placement's phases. A node sends only its newest, so a live phase may be followed by any other, and a final one by none. */
export const livePhases = ["starting", "running", "restarting", "stopping"] as const;
export const finalPhases = ["stopped", "succeeded", "failed", "refused"] as const;
export const phases = [...livePhases, ...finalPhases] as const;
export type Phase = (typeof phases)[number];

/** Nothing of it runs, and the node never starts it again. */
export const isFinal = (phase: Phase): phase is (typeof finalPhases)[number] => (finalPhases as readonly Phase[]).includes(phase);
