/** What a service's rows ask for: which releases run, how large, and with what share of the traffic. */
import { activeOf, isWithheld, phaseOf, stepOf, type Deployment, type DeploymentRow } from "../deployment/state.ts";
import { addresses } from "../discovery/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { World } from "../../kernel/world.ts";
import { placements, type Placement } from "../../workloads/placement/state.ts";
import { workloadName, type ServiceRelease } from "../release/release.ts";
import { instancesFor, whole } from "../release/rollout.ts";
import { routings } from "../routing/state.ts";
import { isStateful } from "../../scheduling/plan/careful-update.ts";
import { hasFinished, isReady } from "../../workloads/placement/instances.ts";
import { isSlotStopped, templateAt, workloads } from "../../workloads/workload/state.ts";
import type { Service, ServiceRow } from "./state.ts";
import { isWithinSlots, listExpectedNodes } from "./per-node.ts";
import { isPassedOver } from "../../scheduling/plan/unfit-node.ts";
import { outlastsUsers } from "./service-order.ts";

export interface Side {
  readonly release: ServiceRelease;
  readonly workload: string;
  /** How many instances it should have. */
  readonly size: number;
  /** They are those of the slots 0 to `slots` - 1, without the ones that are stopped. */
  readonly slots: number;
  /** The workload's placements that run this release. */
  readonly placements: readonly Placement[];
  /** The newest ready placement of each of its slots. One that has done its work counts too: see `mayComplete`. */
  readonly ready: readonly Placement[];
  readonly mayComplete?: true;
}

export interface Sides {
  readonly deployment: Deployment | undefined;
  readonly stable: Side | undefined;
  /** Undefined from `draining` on, when it has become the stable side. */
  readonly candidate: Side | undefined;
  /** The sides that are to run, stable first. If both use one workload, as with a release in place, only one of them is listed. */
  readonly running: readonly Side[];
  /** The candidate's share of requests. Null: it gets none, not even by a header or cookie rule. */
  readonly split: number | null;
}

export function computeSides(world: World, service: Service): Sides {
  const { stable: release, removing, before } = service.row;
  const total = countUnstopped(service.row, service.row.total);
  const deployment = activeOf(world, service.id);
  const row = deployment?.row.state === "draining" ? undefined : deployment?.row;
  const kept = countUnstopped(service.row, before?.total ?? service.row.total);
  const stable = release === null ? undefined : computeSide(world, service, release, stableSize(kept, row));
  // A release in place does not shrink the workload yet: if it fails, the stable release still needs those instances.
  const size = release?.inPlace === true && row?.release.inPlace === true ? Math.max(total, kept) : total;
  const candidate = row && computeSide(world, service, row.release, instancesFor(size, stepOf(row).size));
  const only = (side: Side | undefined): Sides => ({
    deployment,
    stable,
    candidate,
    running: side === undefined ? [] : [side],
    split: null,
  });
  if (removing) {
    const runsOn = stable !== undefined && deployment === undefined && outlastsUsers(world, service, stable.workload);
    return only(runsOn ? stable : undefined);
  }
  if (row === undefined || candidate === undefined) return only(stable);
  const isShared = stable?.workload === candidate.workload;
  if (row.state !== "rolling-back") {
    const split = servesUnproven(world, service, row, stable, candidate) ? whole : row.split;
    if (isShared || stable === undefined || staysDown(world, service, stable, row)) return { ...only(candidate), split };
    if (isWithheld(row)) return { ...only(stable), ...withhold(world, service, row, stable, candidate) };
    return { ...only(stable), running: [stable, candidate], split: effectiveSplit(split, stable, candidate) };
  }
  // A candidate that serves unproven has the traffic before its row has a split.
  const hasTraffic = (row.split ?? 0) > 0 || hasAllTraffic(world, service, candidate);
  if (isShared || stable === undefined || candidate.ready.length === 0 || !hasTraffic) return only(stable);
  // Traffic stays where healthy instances are.
  if (stable.ready.length === 0 && stable.size > 0) return { ...only(stable), running: [stable, candidate], split: whole };
  if (!row.rollout.shrinks || stable.ready.length >= stable.size) return only(stable);
  const rest = standIns(service.row, candidate, stable.size - stable.ready.length);
  const share = Math.floor((whole * rest.ready.length) / (rest.ready.length + stable.ready.length));
  return { ...only(stable), candidate: rest, running: [stable, rest], split: Math.min(share, row.split ?? 0) };
}

/** A suspended candidate serves only in place of stable instances: those that a rolling release has stopped, or all if none is ready. */
function withhold(world: World, service: Service, row: DeploymentRow, stable: Side, ofStep: Side) {
  const standsIn = row.rollout.shrinks || stable.ready.length === 0;
  const lackingShare = standsIn && stable.size > 0 ? Math.floor(whole * (1 - stable.ready.length / stable.size)) : 0;
  const share = Math.min(lackingShare, row.split ?? 0);
  const candidate = computeSide(world, service, row.release, Math.max(ofStep.size, instancesFor(stable.size, share)));
  return { candidate, running: [stable, candidate], split: effectiveSplit(share, stable, candidate) };
}

/**
 * Whether the candidate gets all traffic while its instances still wait out `healthy_for`. Before a first release nobody serves, and a
 * rollback returns to a release that has served. The deployment's verdict waits as always, and the stable side stays until then.
 */
function servesUnproven(world: World, service: Service, row: DeploymentRow, stable: Side | undefined, candidate: Side): boolean {
  const { ready, size, workload } = candidate;
  const { gate, split } = stepOf(row);
  if (phaseOf(row) !== "preparing" || gate || split !== whole) return false;
  const mayServe = stable === undefined || (row.cause === "rollback" && stable.workload !== workload);
  if (!mayServe || size === 0 || ready.length === 0) return false;
  // Once it has the visitors, it keeps them while one instance is ready.
  if (hasAllTraffic(world, service, candidate)) return true;
  const wasPausedFirst = row.state === "waiting" && ready.some(({ at }) => at > row.since);
  return ready.length >= size && !wasPausedFirst;
}

/** By the stored routing, which the entrances may not have confirmed yet. A service without routes has only its lasting address. */
export function hasAllTraffic(world: World, service: Service, { workload }: Side): boolean {
  const routing = world.get(routings, service.id)?.row.routing;
  if (routing === undefined) {
    const called = world.get(addresses, service.id)?.row.sides.find((side) => side.workload === workload);
    return called?.weight === whole;
  }
  const routed = routing.sides.find(({ name }) => name === workload);
  return routed?.weight === whole && routed.instances.length > 0;
}

/** A service that has taken its candidate while it was stopped starts without the earlier release, which must not meet a migration. */
const staysDown = (world: World, service: Service, stable: Side, row: DeploymentRow): boolean =>
  (phaseOf(row) === "holding" || row.suspension !== undefined) &&
  service.row.isStopped !== true &&
  world.get(workloads, stable.workload)?.row.wanted !== "running";

/** Whether the deployment replaces instances with volumes in place, each after the one before has proven itself (careful-update.ts). */
export const isCareful = ({ stable, candidate }: Sides): boolean =>
  candidate !== undefined && stable?.workload === candidate.workload && isStateful(candidate.release.spec);

/** The ordered split, unless only one side has ready instances: that side then gets all traffic. */
function effectiveSplit(ordered: number | null, stable: Side, candidate: Side): number | null {
  // A candidate that has not been given traffic does not get it by the stable side's failure.
  if (ordered === null || ordered === 0) return ordered;
  if (stable.ready.length > 0 && candidate.ready.length === 0) return 0;
  if (candidate.ready.length > 0 && stable.ready.length === 0) return whole;
  return ordered;
}

/** The candidate of a rolling rollback keeps one instance for each that the stable side still lacks. The others make room for those. */
function standIns(service: ServiceRow, candidate: Side, lacking: number): Side {
  const ready = candidate.ready.toSorted((a, b) => Number(a.row.slot) - Number(b.row.slot)).slice(0, lacking);
  const slots = Number(ready.at(-1)?.row.slot) + 1;
  return { ...candidate, ready, slots, size: countUnstopped(service, slots) };
}

function stableSize(total: number, row: DeploymentRow | undefined): number {
  if (row?.rollout.shrinks !== true || row.state === "rolling-back") return total;
  return Math.min(total, Math.max(1, instancesFor(total, whole - (row.confirmed ?? 0))));
}

/** How many of the first `slots` slots are not stopped one by one. */
export const countUnstopped = ({ stoppedSlots = [] }: ServiceRow, slots: number): number =>
  slots - stoppedSlots.filter((slot) => Number(slot) < slots).length;

/** The number of slots that hold `size` instances. At full size the stopped slots at the end count too, so that they stay declared. */
function countSlots(service: ServiceRow, size: number): number {
  if (size === countUnstopped(service, service.total)) return service.total;
  let slots = size;
  while (countUnstopped(service, slots) < size) slots++;
  return slots;
}

/** Whether the service wants no instance in this slot. */
export const isStoppedIn = (service: ServiceRow, slot: string): boolean =>
  service.isStopped === true || isSlotStopped(service, slot);

function computeSide(world: World, service: Service, release: ServiceRelease, wanted: number): Side {
  const side = computeSideOfSize(world, service, release, wanted);
  if (release.spec.type !== "daemon") return side;
  const expected = listExpectedNodes(world, service.id, release.spec).filter((node) => !isPassedOver(world, service.id, node));
  const nodes = new Set(expected.filter((node) => !isStoppedIn(service.row, node)));
  // A release that no node has tried must not count as complete.
  const size = expected.length === 0 ? side.size : nodes.size;
  return { ...side, size, ready: side.ready.filter(({ row }) => nodes.has(row.slot)) };
}

function computeSideOfSize(
  world: World,
  { id: service, row: serviceRow }: Service,
  release: ServiceRelease,
  wanted: number,
): Side {
  const slots = countSlots(serviceRow, wanted);
  const size = serviceRow.isStopped === true ? 0 : wanted;
  const workload = workloadName(service, release);
  const owner = world.get(workloads, workload)?.row;
  if (owner?.spec.service !== service) return { release, workload, size, slots, placements: [], ready: [] };
  const revisions = [owner, ...owner.earlier]
    .map(({ revision }) => revision)
    .filter((each) => isSameJson(templateAt(owner, each), release.spec.template));
  const own = world.by(placements, "workload", workload).filter(({ row }) => revisions.includes(row.revision));
  const unstopped = own.filter(({ row }) => !isStoppedIn(serviceRow, row.slot));
  const ready = newestReady(world, unstopped, slots);
  const side = { release, workload, size, slots, placements: unstopped, ready };
  if (!mayComplete(release) || replacesRunning(world, service, serviceRow.stable, side)) return side;
  const completed = unstopped.filter(
    (each) => each.row.ended === "succeeded" && isWithinSlots(each.row, slots) && hasFinished(each, owner.run),
  );
  return {
    ...side,
    mayComplete: true,
    ready: [...new Map([...completed, ...ready].map((each) => [each.row.slot, each])).values()],
  };
}

/**
 * Whether the exit code 0 means that an instance has done its work. A route or a check says that it was meant to keep running.
 * A readiness check that only connects does not, because every Compose service with a TCP port gets one.
 */
const mayComplete = ({ routes, spec: { template } }: ServiceRelease): boolean =>
  template.restart.when !== "always" &&
  routes.length === 0 &&
  template.health === undefined &&
  (template.readiness === undefined || template.readiness.type === "tcp");

/** A release that exits in place of one that kept running has more likely a wrong command than finished work. */
function replacesRunning(world: World, service: string, stable: ServiceRelease | null, side: Side): boolean {
  if (stable === null || stable.number === side.release.number) return false;
  const own = new Set(side.placements.map(({ id }) => id));
  const earlier = world.by(placements, "workload", workloadName(service, stable)).filter(({ id }) => !own.has(id));
  const newest = earlier.toSorted((a, b) => b.row.placed.at - a.row.placed.at)[0]?.row;
  // A release in place has stopped the earlier instance by now.
  return newest !== undefined && (newest.ended === null || newest.stop !== null);
}

export const hasCompleted = ({ ready, size }: Side): boolean =>
  size > 0 && ready.length >= size && ready.every(({ row }) => row.ended === "succeeded");

/** One for each slot below `size`. An instance that has moved is left to its new placement. */
export function newestReady(world: World, all: readonly Placement[], size: number): readonly Placement[] {
  const ready = all.filter((each) => isWithinSlots(each.row, size) && isReady(world, each));
  return [...new Map(ready.toSorted((a, b) => a.row.serial - b.row.serial).map((each) => [each.row.slot, each])).values()];
}
