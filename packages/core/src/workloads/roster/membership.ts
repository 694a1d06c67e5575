/**
 * Decides who is a member of a service's group, and which hook is due (docs/internals/workloads.md).
 *
 * | membership | the instance |
 * |---|---|
 * | outside | is not known to the group |
 * | founder | makes the group, and has not been ready yet |
 * | adding | waits for the hook `join` |
 * | joiner | is known to the group, and has not been ready yet |
 * | established | has been ready |
 * | emptied | has lost its data, and waits for the hook `leave`. With `keep_emptied` it is a joiner at once |
 *
 * The steps run in this order, so that one pass takes each as far as it can go:
 * 1. The hook that has passed takes effect.
 * 2. What the instances show is noted: that they run, are ready, or have lost their data.
 * 3. A group in which nobody has data is founded, or founded again.
 * 4. Those that need no hook to leave go.
 * 5. Newcomers come in. With a hook or in order only one at a time, because a group must not have two members that have never answered.
 */
import type { Template } from "../spec/spec.ts";
import type { Peer } from "./events.ts";

/** What an instance's active placement shows. */
export interface PeerFacts {
  /** It waits to be let in. `none`: it has no volume that could tell whether it has data. */
  readonly waitsWith?: "data" | "empty" | "none" | undefined;
  readonly isRunning: boolean;
  readonly isReady: boolean;
}

export interface Group {
  readonly settings: NonNullable<Template["peers"]>;
  /** At least 1. */
  readonly replicas: number;
  readonly factsOf: (slot: number) => PeerFacts;
}

export interface Hook {
  readonly kind: "join" | "leave";
  readonly slot: number;
}

export const outsider = (slot: number): Peer => ({ slot, membership: "outside", hasRun: false });

/** Whether its program may start. */
export const isAdmitted = ({ membership }: Peer): boolean =>
  membership === "founder" || membership === "joiner" || membership === "established";

/** `passed`: the hook that a member has run with success. */
export function advance(before: readonly Peer[], group: Group, passed: Hook | undefined): readonly Peer[] {
  const slots = new Set([...before.map(({ slot }) => slot), ...Array.from({ length: group.replicas }, (_, slot) => slot)]);
  let peers = [...slots].toSorted((a, b) => a - b).map((slot) => before.find((peer) => peer.slot === slot) ?? outsider(slot));
  peers = peers.map((peer) => (peer.slot === passed?.slot ? afterHook(peer, passed) : peer));
  peers = noteFacts(peers, group);
  peers = foundIfNoData(peers, group);
  peers = dropWithoutHook(peers, group);
  return admitNewcomers(peers, group);
}

/** Those that go come first, the highest first: a member that can never start must not keep the group from shrinking. */
export function findDueHook(peers: readonly Peer[], { settings, replicas }: Group): Hook | undefined {
  const leaving = peers.findLast(
    ({ slot, membership }) => membership === "emptied" || (slot >= replicas && membership !== "outside"),
  );
  if (leaving !== undefined && settings.leave !== undefined) return { kind: "leave", slot: leaving.slot };
  const adding = peers.find(({ membership }) => membership === "adding");
  return adding && { kind: "join", slot: adding.slot };
}

/** The group has forgotten whose data that is, and most programs refuse to start with it. Only a person may throw it away. */
export const hasStaleData = ({ slot, membership }: Peer, { settings, factsOf }: Group): boolean =>
  membership === "outside" && settings.leave !== undefined && factsOf(slot).waitsWith === "data";

/** With a hook `join`, the program is told of members only: etcd refuses a list with an instance that has yet to be added. */
export const listPeerSlots = (peers: readonly Peer[], { settings }: Group): readonly number[] =>
  peers.filter(({ membership }) => settings.join === undefined || membership !== "outside").map(({ slot }) => slot);

const afterHook = (peer: Peer, { kind }: Hook): Peer =>
  kind === "leave" ? outsider(peer.slot) : { ...peer, membership: "joiner" };

function noteFacts(peers: readonly Peer[], { factsOf }: Group): Peer[] {
  // Founders that have never formed their group, as after a wrong flag, have nothing to lose.
  const hasFormed = peers.some(({ membership }) => membership === "established");
  return peers.map((peer) => {
    const { waitsWith, isRunning, isReady } = factsOf(peer.slot);
    // A restore has brought its data back before it left. It may be needed for the quorum without which no hook can run.
    if (peer.membership === "emptied" && waitsWith === "data") return { ...peer, membership: "established", hasRun: true };
    if (!isAdmitted(peer)) return peer;
    if (isReady) return { ...peer, membership: "established", hasRun: true };
    if (waitsWith === "empty" && peer.hasRun && hasFormed) return { ...peer, membership: "emptied", hasRun: false };
    return { ...peer, hasRun: peer.hasRun || isRunning };
  });
}

function foundIfNoData(peers: Peer[], { settings, replicas, factsOf }: Group): Peer[] {
  // A member that is neither wanted nor running will never bring its data back.
  const remaining = peers.filter(({ slot }) => slot < replicas || factsOf(slot).isRunning);
  if (remaining.some(({ membership }) => membership === "established" || membership === "founder")) return peers;
  const founders = settings.start === "in-order" ? 1 : replicas;
  return peers.map(({ slot }) => (slot < founders ? { slot, membership: "founder", hasRun: false } : outsider(slot)));
}

function dropWithoutHook(peers: readonly Peer[], { settings, replicas }: Group): Peer[] {
  // Before the group has formed there is nobody to run the hook, and nothing to leave.
  const runsLeave = settings.leave !== undefined && peers.some(({ membership }) => membership === "established");
  return peers.flatMap((peer) => {
    if (peer.slot >= replicas) return runsLeave && peer.membership !== "outside" ? peer : [];
    if (peer.membership === "emptied" && settings.keepEmptied === true) return { ...peer, membership: "joiner" };
    if (peer.membership === "emptied" && settings.leave === undefined) return outsider(peer.slot);
    return peer.membership === "adding" && settings.join === undefined ? { ...peer, membership: "joiner" } : peer;
  });
}

function admitNewcomers(peers: readonly Peer[], group: Group): readonly Peer[] {
  const { settings, factsOf } = group;
  const isInOrder = settings.start === "in-order";
  const outsiders = peers.filter(({ membership }) => membership === "outside");
  const waiting = outsiders.filter((peer) => factsOf(peer.slot).waitsWith !== undefined && !hasStaleData(peer, group));
  let newcomers = waiting;
  if (isInOrder || settings.join !== undefined) {
    const isChanging = peers.some(({ membership }) => membership !== "established" && membership !== "outside");
    const isNext = (peer: Peer): boolean => !isInOrder || peer === outsiders[0];
    newcomers = isChanging ? [] : waiting.slice(0, 1).filter(isNext);
  }
  const membership = settings.join === undefined ? "joiner" : "adding";
  return peers.map((peer) => (newcomers.includes(peer) ? { ...peer, membership } : peer));
}
