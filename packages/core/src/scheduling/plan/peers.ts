/**
 * Keeps the roster of a service with `[peers]`, lets its placements start, and orders its hooks (docs/internals/workloads.md).
 * roster/membership.ts has the rules; this file reads their facts from the rows, and turns their result into events.
 */
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { volumesOf } from "../../storage/volume/state.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { PlacementAdmitted, type Admission } from "../../workloads/placement/events.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { RosterRemoved, RosterSet, type Peer } from "../../workloads/roster/events.ts";
import {
  advance,
  findDueHook,
  hasStaleData,
  isAdmitted,
  listPeerSlots,
  type Group,
  type Hook,
} from "../../workloads/roster/membership.ts";
import { isInRoster, rosters } from "../../workloads/roster/state.ts";
import { tellsOfPeerData } from "../../workloads/spec/peers.ts";
import { placementPresence } from "../../workloads/placement/eligibility.ts";
import { isReady, type Instance, type Workload } from "../../workloads/placement/instances.ts";
import { nameOfWorkload } from "../../workloads/names/resolve.ts";
import type { Obstacle } from "./obstacle.ts";

interface PeersPlan {
  /** The roster comes first, since the orders follow from it. */
  readonly events: readonly DomainEvent[];
  readonly obstacles: readonly Obstacle[];
}

/** A hook, and the member that runs it. */
interface Order {
  readonly runner: Placement;
  readonly hook: NonNullable<Admission["hook"]>;
}

/** Whether an instance that the spec no longer asks for runs on, because its hook `leave` has yet to pass. */
export const awaitsLeave = (world: World, { id, row }: Workload, { slot, inSpec }: Instance): boolean =>
  !inSpec &&
  row.wanted === "running" &&
  row.spec.replicas > 0 &&
  row.spec.template.peers?.leave !== undefined &&
  isInRoster(world, id, slot);

export function planPeers(world: World, workload: Workload, instances: readonly Instance[], now: number): PeersPlan {
  const { id, row } = workload;
  const { replicas, tenant, template } = row.spec;
  const before = world.get(rosters, id)?.row;
  if (template.peers === undefined || row.wanted === "purged")
    return { events: before ? [RosterRemoved.of(id, {})] : [], obstacles: [] };
  // A group without instances is only stopped: nobody could run a hook.
  if (replicas === 0) return { events: [], obstacles: [] };

  const current = new Map(instances.flatMap(({ slot, active }) => active.slice(0, 1).map((one) => [Number(slot), one] as const)));
  const group: Group = { settings: template.peers, replicas, factsOf: (slot) => readFacts(world, current.get(slot)) };
  const known = before?.peers ?? inferMembers(world, workload);
  const earlier = findOrder([...current.values()], findDueHook(known, group));
  const passed = earlier !== undefined && readOutcome(earlier) === null ? earlier.hook : undefined;
  const peers = advance(known, group, passed).map((peer) => withHost(world, peer, current.get(peer.slot)));
  const roster = { ...(tenant !== undefined && { tenant }), peers };
  const events: DomainEvent[] = isSameJson(before, roster) ? [] : [RosterSet.of(id, { roster })];

  const due = findDueHook(peers, group);
  const members = peers.filter(({ slot, membership }) => membership === "established" && slot !== due?.slot);
  const runners = members.flatMap(({ slot }) => current.get(slot) ?? []).filter((one) => canRun(world, one, due));
  const order = due && chooseOrder(runners, due, now);
  const slots = listPeerSlots(peers, group);
  for (const [slot, placement] of current) {
    const peer = peers.find((each) => each.slot === slot);
    const hasArrived = placement.row.report?.state.peerData !== undefined;
    if (peer === undefined || !isAdmitted(peer) || !hasArrived) continue;
    const admission = {
      slots,
      isFounder: peer.membership === "founder",
      ...(order?.runner === placement && { hook: order.hook }),
    };
    if (!isSameJson(placement.row.admission, admission)) events.push(PlacementAdmitted.of(placement.id, { admission }));
  }
  const stale = peers
    .filter((peer) => hasStaleData(peer, group))
    .map(({ slot }) => explainStaleData(nameOfWorkload(world, `${id}.${slot}`)));
  return { events, obstacles: row.wanted === "running" ? [...stale, ...explainHook(world, id, due, order)] : [] };
}

function readFacts(world: World, placement: Placement | undefined): ReturnType<Group["factsOf"]> {
  if (placement === undefined) return { isRunning: false, isReady: false };
  const { admission, report } = placement.row;
  const waits = admission === undefined && placementPresence(world, placement.row) === "present";
  return {
    waitsWith: waits ? report?.state.peerData : undefined,
    // A program that crashes at once is never reported as running.
    isRunning: report !== null && (report.state.phase === "running" || report.state.exit !== null),
    isReady: isReady(world, placement),
  };
}

/** A service that has just got `[peers]`, or was restored from the cluster's backup, has a member wherever it has data. */
function inferMembers(world: World, { id, row: { spec } }: Workload): readonly Peer[] {
  const entries = spec.template.volumes.filter(tellsOfPeerData);
  return Array.from({ length: spec.replicas }, (_, slot) => slot)
    .filter((slot) => volumesOf(world, id, String(slot), entries).some(({ row }) => row.used && row.wanted === "kept"))
    .map((slot) => ({ slot, membership: "established", hasRun: true }));
}

/** The name keeps its address between two placements, which are mostly on the same node. */
function withHost(world: World, { host: lastHost, ...peer }: Peer, placement: Placement | undefined): Peer {
  const reported = placement?.row.report?.state.host ?? "";
  const host = reported === "" ? lastHost : reported;
  return host === undefined || networkSettingsOf(world)?.mode === "enforcing" ? peer : { ...peer, host };
}

/** A member that has yet to be updated may lack the hook. */
const canRun = (world: World, placement: Placement, hook: Hook | undefined): boolean =>
  hook !== undefined && isReady(world, placement) && templateOf(world, placement.row)?.peers?.[hook.kind] !== undefined;

function findOrder(placements: readonly Placement[], due: Hook | undefined): Order | undefined {
  for (const runner of placements) {
    const hook = runner.row.admission?.hook;
    if (hook !== undefined && hook.kind === due?.kind && hook.slot === due.slot) return { runner, hook };
  }
  return undefined;
}

/** A hook stays with its member while that is ready. The newest revision is preferred, since it may have mended the hook. */
function chooseOrder(runners: readonly Placement[], due: Hook, now: number): Order | undefined {
  const newest = Math.max(...runners.map(({ row }) => row.revision));
  const preferred = runners.filter(({ row }) => row.revision === newest);
  const [first] = preferred;
  return findOrder(preferred, due) ?? (first && { runner: first, hook: { ...due, orderedAt: now } });
}

/** Null: the hook has passed. A text says why its last attempt has failed. */
function readOutcome({ runner, hook }: Order): string | null | undefined {
  const result = runner.row.report?.state.peerHook;
  return result?.orderedAt === hook.orderedAt && result.kind === hook.kind && result.slot === hook.slot
    ? result.fault
    : undefined;
}

const explainStaleData = (name: string): Obstacle => ({
  reason: "peers",
  detail: `${name} has left its group, and still has the data from then; to let it join: aether workload start ${name} --empty`,
});

function explainHook(world: World, workload: string, due: Hook | undefined, order: Order | undefined): readonly Obstacle[] {
  if (due === undefined) return [];
  const name = `the hook ${due.kind} for ${workload}.${due.slot}`;
  if (order === undefined) return [{ reason: "peers", detail: `${name} waits for a ready member to run in` }];
  const fault = readOutcome(order);
  if (typeof fault !== "string") return [];
  return [
    {
      reason: "peers",
      detail: `${name} ${fault}, and is tried again; see: aether logs ${nameOfWorkload(world, workload)}.${order.runner.row.slot}`,
    },
  ];
}
