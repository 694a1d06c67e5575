/**
 * What a node does to its device, given the volume's order (docs/internals/storage.md).
 *
 * Invariants:
 * - The primary writes without a peer only by an order that awaits none.
 * - A copy that DRBD calls Inconsistent is never promoted, and one that it calls Outdated only by a person's choice.
 * - A node that has lost its role lets none of its held writes succeed, and does not connect until it is a secondary.
 */
import { isAwaited, mayConnect, type CopyOrder, type DrbdOrder } from "@aether/core/internal/storage/drbd/order";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { isPrimaryOn } from "@aether/core/internal/storage/volume/view-key";
import type { Action, Connection, DeviceState, Settings } from "./device.ts";

/** What the follower remembers. A new agent starts without it, and repeats the work. */
export interface Memory {
  /** The `since` of the own copy's state that was carried out: `preparing` or `leaving`. */
  readonly doneSince: number | null;
  /** As JSON. */
  readonly settings: string | null;
  /** The slots with which DRBD has found a split brain under this order. */
  readonly splitBrains: ReadonlySet<number>;
  /** The `verification`s that have begun, and were not cut short. */
  readonly verifications: ReadonlyMap<number, unknown>;
  /** Writes are slow, so the first synchronisation rests. */
  readonly isBackingOff: boolean;
}

export interface Situation {
  readonly node: string;
  readonly order: VolumeOrder;
  readonly state: DeviceState | null;
}

/** A copy that falls behind is at risk until it has caught up, so that is not held to an upgrade's rate. */
const repairBytesPerSecond = 100 * 2 ** 20;

export const ownCopy = ({ node, order }: Situation): CopyOrder | undefined =>
  order.drbd?.copies.find((copy) => copy.node === node);
export const otherCopies = ({ node, order }: Situation): readonly CopyOrder[] =>
  order.drbd?.copies.filter((copy) => copy.node !== node) ?? [];
export const connectionTo = ({ state }: Situation, { slot }: CopyOrder): Connection | undefined =>
  state?.connections.find((each) => each.slot === slot);

const isWriter = ({ node, order }: Situation): boolean => isPrimaryOn(order.holders, node);
export const mayBePrimary = (at: Situation): boolean =>
  isWriter(at) ? at.order.drbd?.handover == null : at.order.drbd?.secondPrimary === at.node;

export function isInSync(at: Situation, copy: CopyOrder): boolean {
  const link = connectionTo(at, copy);
  if (at.state?.disk !== "usable" || link === undefined) return false;
  return link.isConnected && link.isPeerUpToDate && link.outOfSyncBytes === 0 && ["none", "verifying"].includes(link.activity);
}

/**
 * Whether the primary can go on only alone. DRBD resumes, and forces a promotion, for all peers at once. So the order must await none of
 * them: one that is still in sync could be lost just before the command.
 */
export function needsToBeAlone(at: Situation): boolean {
  if (at.state === null || !isWriter(at)) return false;
  if (at.state.isPrimary) return at.state.isFrozen;
  const peers = otherCopies(at);
  return mayBePrimary(at) && (peers.length === 0 || !peers.every((copy) => isInSync(at, copy)));
}

const mayBeAlone = (at: Situation): boolean =>
  (ownCopy(at)?.state ?? "current") === "current" && !otherCopies(at).some(isAwaited);

/** The most urgent first. Each is safe by itself, since one that has failed is passed over for a while. */
export function* listActions(at: Situation, memory: Memory): Iterable<Action> {
  const { state, order } = at;
  const own = ownCopy(at);
  if (state !== null) yield* roleActions(at, state);
  if (state?.isPrimary === true && !isWriter(at) && !mayBePrimary(at)) return;
  const isLinked = own !== undefined && mayConnect(own);
  const peers = isLinked ? otherCopies(at).filter(mayConnect) : [];
  for (const { slot } of state?.connections ?? [])
    if (peers.every((copy) => copy.slot !== slot)) yield { do: "disconnect", slot };
  // A diverged peer stays, so that the node's facts go on showing the split brain.
  for (const slot of state?.isFrozen === false ? state.idleSlots : [])
    if (otherCopies(at).every((copy) => copy.slot !== slot || copy.state === "leaving")) yield { do: "forget", slot };
  if (own === undefined || order.drbd === undefined) return;
  if (own.state === "leaving" || own.state === "preparing") {
    const { trial } = own;
    const { type } = order.drbd;
    if (memory.doneSince === own.since || state?.isPrimary === true || isWriter(at)) return;
    if (own.state === "leaving") yield { do: "delete", trial };
    else if (type !== null) yield { do: "prepare", sizeBytes: order.sizeBytes, type, trial };
    return;
  }
  if (state === null || state.disk === "missing") yield { do: "attach", slot: own.slot };
  // A secondary without a disk could take any peer's data for the newest.
  if (state === null || (state.disk === "missing" && !state.isPrimary)) return;
  const settings = settingsOf(
    order.drbd,
    own,
    peers.filter((copy) => connectionTo(at, copy) !== undefined),
  );
  for (const peer of peers)
    if (connectionTo(at, peer) === undefined && !memory.splitBrains.has(peer.slot))
      yield { do: "connect", slot: peer.slot, settings: { ...settings, peers: [peer] } };
  if (state.disk !== "missing" && JSON.stringify(settings) !== memory.settings) yield { do: "configure", settings };
  if (isWriter(at)) for (const peer of peers) yield* trialActions(at, peer, memory);
}

function* roleActions(at: Situation, state: DeviceState): Iterable<Action> {
  const { order } = at;
  const isAlone = needsToBeAlone(at);
  if (state.isFrozen && !isWriter(at) && !mayBePrimary(at)) return yield { do: "fail" };
  if (state.isFrozen && isWriter(at) && mayBeAlone(at)) yield { do: "resume" };
  if (state.isPrimary) {
    if (!mayBePrimary(at) && !state.isFrozen) yield { do: "demote" };
    return;
  }
  const hasData = state.disk === "usable" || (state.disk === "outdated" && isWriter(at) && order.drbd?.isForced === true);
  if (!mayBePrimary(at) || !hasData) return;
  const epoch = isWriter(at) ? (order.holders?.promoted ?? null) : null;
  if (!isWriter(at)) {
    const writer = otherCopies(at).find(({ node }) => node === order.holders?.primary);
    if (writer !== undefined && isInSync(at, writer)) yield { do: "promote", isAlone: false, epoch };
    return;
  }
  // A former primary that is fenced by its lease may not have heard of it. Without its connection it freezes.
  const stale = otherCopies(at).find((copy) => !isAwaited(copy) && connectionTo(at, copy)?.isPeerPrimary === true);
  if (stale !== undefined) yield { do: "disconnect", slot: stale.slot };
  else if (!isAlone || mayBeAlone(at)) yield { do: "promote", isAlone, epoch };
}

function* trialActions(at: Situation, peer: CopyOrder, memory: Memory): Iterable<Action> {
  const { slot, trial, verification } = peer;
  const activity = connectionTo(at, peer)?.activity;
  const mustRest = trial !== undefined && memory.isBackingOff;
  if (activity === "syncing" && mustRest) yield { do: "pause-sync", slot };
  if (activity === "paused" && !mustRest) yield { do: "resume-sync", slot };
  const isDue = verification !== undefined && !memory.verifications.has(slot);
  if (isDue && activity === "none" && isInSync(at, peer)) yield { do: "verify", slot };
}

function settingsOf({ port, copies, limits, secondPrimary }: DrbdOrder, own: CopyOrder, peers: readonly CopyOrder[]): Settings {
  const isUpgraded = copies.some(({ trial }) => trial !== undefined);
  const endOf = ({ address, slot }: CopyOrder) => ({ address, slot });
  return {
    port,
    own: endOf(own),
    peers: peers.map(endOf),
    allowsTwoPrimaries: secondPrimary !== null,
    bytesPerSecond: Math.max(limits.bytesPerSecond, isUpgraded ? 0 : repairBytesPerSecond),
  };
}
