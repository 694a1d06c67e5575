/** The legal steps of a fence. A node without a row counts as `closed`. */
import type { FenceEvent } from "./events.ts";

export const fenceStates = ["requested", "acting", "proven", "unproven", "cancelled", "closed"] as const;
export type FenceState = (typeof fenceStates)[number];

/** The states in which the cluster still seeks a proof. */
export const pendingStates: readonly FenceState[] = ["requested", "acting", "unproven"];
const inLevel = { from: ["acting"], to: "acting" } as const;

export const fenceTransitions: Readonly<
  Record<FenceEvent["type"], { readonly from: readonly FenceState[]; readonly to: FenceState }>
> = {
  // An operator can request a power-off after a proof by the lease.
  FenceRequested: { from: [...pendingStates, "cancelled", "closed", "proven"], to: "requested" },
  FenceHeld: { from: pendingStates, to: "requested" },
  FenceResumed: { from: ["requested"], to: "requested" },
  FenceLevelStarted: { from: pendingStates, to: "acting" },
  FencePowerOffOrdered: inLevel,
  FenceReadOff: inLevel,
  FenceLevelFailed: inLevel,
  FenceUnproven: { from: pendingStates, to: "unproven" },
  // An operator's confirmation can follow a proof by the lease.
  FenceProven: { from: [...pendingStates, "cancelled", "proven"], to: "proven" },
  FenceHostWiped: { from: ["proven"], to: "proven" },
  FenceCancelled: { from: pendingStates, to: "cancelled" },
  FenceClosed: { from: [...pendingStates, "proven", "cancelled"], to: "closed" },
  FenceForgotten: { from: fenceStates, to: "closed" },
};
