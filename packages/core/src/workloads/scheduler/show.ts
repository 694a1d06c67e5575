/** A workload's state for readers, derived from its row, its placements and their nodes. */
import { arePortsPrivate } from "../../cluster/cluster/port-policy.ts";
import { auctionId } from "../auction/events.ts";
import { Tallies, tallyText } from "../auction/reasons.ts";
import { auctions } from "../auction/state.ts";
import { describeFence } from "../placement/fence-progress.ts";
import { isLoopback } from "../../kernel/address.ts";
import type { World } from "../../kernel/world.ts";
import { cutOffChooser, isChoiceOutdated, stopsWhenCutOff } from "../placement/cut-off.ts";
import type { StopReason } from "../placement/events.ts";
import type { Placement, PlacementRow } from "../placement/state.ts";
import { ownerships } from "../../sources/ownership/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { privatePortsOf } from "../spec/private-ports.ts";
import { overdueSince, templateAt, wantsInstances, workloads } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import { placementPresence } from "./eligibility.ts";
import { countDeclared, countUnlisted, isReady, type Workload } from "./instances.ts";
import { isCurrent, peersOf } from "../../storage/drbd/state.ts";
import { showLeftBehind } from "./left-behind.ts";
import { hasScratchRoot, holdsUpDrain, localVolumesOf, migrationOf, whyImmovable } from "./migratable.ts";
import { findApplication } from "./owned.ts";
import { planWorkload, type Plan } from "./plan.ts";
import type { InstanceShown, Waiting, WorkloadShown, WorkloadSummary } from "./shapes.ts";
import { secretPathsOf } from "../spec/secrets.ts";
import { successorId, successors } from "../successor/state.ts";
import { hasInputs } from "./succession.ts";
import { showNic } from "../network/show.ts";

/** A failed auction is repeated this often, because a node's load, programs and temperature change without any change of the rows. */
export const retryMs = 15_000;

export function showWorkload(world: World, workload: Workload, now: number): WorkloadShown {
  const plan = planWorkload(world, workload, now);
  const current = new Set(currentOf(plan));
  const choose = cutOffChooser(world, workload);
  const earlier = plan.instances.flatMap(({ placements }) => placements.filter((each) => !current.has(each)));
  const attachedVolumes = world
    .by(volumes, "user", workload.id)
    .flatMap(({ id, row }) => (row.attachedTo === undefined ? [] : { id, instance: row.attachedTo }));
  const secrets = secretPathsOf(workload.row.spec.template, workload.row.spec.tenant);
  // The row may be left from another tenant's workload of this name.
  const ownership = world.get(ownerships, `${workloads.name}/${workload.id}`)?.row;
  return {
    ...summariseWorkload(world, workload, now, plan),
    version: workload.version,
    spec: workload.row.spec,
    ...(ownership?.tenant === (workload.row.spec.tenant ?? null) && { owner: ownership.owner }),
    instances: Array.from(current, (each) => ({
      ...showInstance(world, each),
      ...showCutOff(each.row, choose),
      ...showMigration(world, workload, each),
    })),
    earlier: earlier.toSorted((a, b) => b.row.since - a.row.since).map((each) => showInstance(world, each)),
    volumes: world.by(volumes, "workload", workload.id).map(({ id, row }) => ({
      id,
      node: row.node,
      driver: row.driver,
      sizeBytes: row.sizeBytes,
      deleting: row.wanted === "deleted",
      ...(peersOf(row).some((copy) => isCurrent(world, copy)) && { hasCurrentCopy: true }),
    })),
    ...(secrets.length > 0 && { secrets }),
    ...(attachedVolumes.length > 0 && { attachedVolumes }),
  };
}

function showCutOff(row: PlacementRow, choose: ReturnType<typeof cutOffChooser>): Partial<InstanceShown> {
  if (row.singleton !== true || row.ended !== null) return {};
  const [choice, other] = stopsWhenCutOff(row) ? (["stop", "run"] as const) : (["run", "stop"] as const);
  return { whenCutOff: choice, ...(isChoiceOutdated(row, choose) && { whenCutOffAfterRestart: other }) };
}

function showMigration(world: World, workload: Workload, placement: Placement): Partial<InstanceShown> {
  const { id, row } = placement;
  if (workload.row.spec.template.kind !== "vm" || row.ended !== null) return {};
  const operation = migrationOf(world, id) ?? null;
  const fault = row.migrationFault?.why ?? null;
  const holds = holdsUpDrain(world, workload, row);
  const rootDisk = holds ? "kept" : "lost";
  const root = hasScratchRoot(workload.row.spec.template) ? ({ rootDisk } as const) : {};
  const blocker = whyImmovable(world, placement);
  const leftBehind = showLeftBehind(world, localVolumesOf(world, row));
  return { migration: { operation, blocker, fault, holdsUpDrain: holds, ...root, ...leftBehind } };
}

export function summariseWorkload(
  world: World,
  workload: Workload,
  now: number,
  plan = planWorkload(world, workload, now),
): WorkloadSummary {
  const { spec, revision, run, outcome, nextRunAt, since } = workload.row;
  const current = currentOf(plan);
  const first = current.find((each) => isReady(world, each)) ?? current[0];
  const waiting = explainWait(world, workload, plan, now);
  const application = findApplication(world, workload);
  const overdue = overdueSince(workload.row, now);
  return {
    name: workload.id,
    state: waiting === null ? deriveWorkloadState(world, workload, plan) : "waiting",
    kind: spec.template.kind,
    type: spec.type,
    tenant: spec.tenant ?? null,
    ...(application !== undefined && { application }),
    labels: spec.labels,
    node: first?.row.node ?? null,
    address: first === undefined ? null : showInstance(world, first).address,
    ...(first !== undefined && isAddressPrivate(world, workload, first.row) && { isAddressPrivate: true }),
    ready: plan.instances.filter(({ active }) => active.some((each) => isReady(world, each))).length,
    desired: wantsInstances(workload.row) ? countDeclared(spec, plan.instances) : 0,
    revision,
    run,
    outcome,
    nextRunAt,
    ...(overdue !== undefined && { overdueSince: overdue }),
    since,
    waiting,
  };
}

/** Yields after each workload, and the world may change then. */
export function* countStates(world: World, now: number): Generator<void, Record<string, number>, undefined> {
  const counts: Record<string, number> = {};
  for (const id of Array.from(world.all(workloads), (each) => each.id)) {
    const workload = world.get(workloads, id);
    if (workload === undefined || isRemoved(workload.row.wanted)) continue;
    const plan = planWorkload(world, workload, now);
    const state = explainWait(world, workload, plan, now) === null ? deriveWorkloadState(world, workload, plan) : "waiting";
    counts[state] = (counts[state] ?? 0) + 1;
    yield;
  }
  return counts;
}

const stopTexts: Readonly<Record<StopReason, string>> = {
  unwanted: "",
  updated: "makes way for a new revision",
  moved: "leaves this node",
  replaced: "replaced on another node",
  preempted: "preempted by a workload of higher priority",
};

function stopText({ stop, migratedTo, migrationFault }: PlacementRow): string {
  if (migratedTo !== undefined) return `migrated to ${migratedTo}`;
  if (stop === "moved" && migrationFault !== undefined)
    return `${stopTexts[stop]} without a live migration: ${migrationFault.why}`;
  return stop === null ? "" : stopTexts[stop];
}

function preloadText({ preload, report, ended }: PlacementRow): string {
  if (preload === undefined || ended !== null) return "";
  const isLoaded = report?.state.preloaded?.revision === preload.revision && report.state.preloaded.fault === null;
  return isLoaded ? "" : `it runs on while revision ${preload.revision} is loaded`;
}

function successorText(world: World, { id, row }: Placement): string {
  const successor = world.get(successors, successorId(row.workload, row.slot))?.row;
  if (successor?.replaces !== id || row.ended !== null || hasInputs(world, successor)) return "";
  return `it runs on while ${successor.node} loads revision ${successor.revision}`;
}

export function showInstance(world: World, placement: Placement): InstanceShown {
  const { id, row } = placement;
  const { workload, node, revision, run, placed, since } = row;
  const { health = "unknown", restarts = 0, exit = null, message = "", unenforced = [] } = row.report?.state ?? {};
  const state = derivePhase(world, row);
  const addresses = listAddresses(world, row);
  const bridged = showNic(world, row);
  return {
    name: `${workload}.${row.slot}`,
    placement: id,
    workload,
    node,
    state,
    health: state === "unknown" ? state : health,
    ready: isReady(world, placement),
    address: Object.values(addresses)[0] ?? bridged.nic?.address ?? null,
    addresses,
    ...bridged,
    revision,
    run,
    restarts,
    exit,
    message: nodeText(world, row, state) ?? (stopText(row) || message || preloadText(row) || successorText(world, placement)),
    unenforced,
    auction: auctionId(placed.index, row.n),
    placedAt: placed.at,
    since,
  };
}

/** A message about the instance's node, which takes precedence over the instance's last report. */
function nodeText(world: World, { node, ended }: PlacementRow, state: InstanceShown["state"]): string | undefined {
  if (state === "unknown") return `node ${node} is lost`;
  if (state === "fenced") return `node ${node} was proven off`;
  const fence = ended === null ? describeFence(world, node) : undefined;
  return fence === undefined || fence.waitsFor === null ? undefined : `fence of ${node}: ${fence.status}`;
}

/** The placements that have not ended, and those that have finished the present run. */
const currentOf = ({ instances }: Plan): readonly Placement[] =>
  instances.flatMap(({ placements, finished }) => placements.filter((each) => each.row.ended === null || each === finished));

function derivePhase(world: World, row: PlacementRow): InstanceShown["state"] {
  if (row.ended !== null) return row.ended;
  if (placementPresence(world, row) !== "present") return "unknown";
  if (row.stop !== null) return "stopping";
  if (row.report === null) return "placed";
  return row.report.state.run === row.run ? row.report.state.phase : "starting";
}

function isAddressPrivate(world: World, workload: Workload, { revision, report }: PlacementRow): boolean {
  const template = templateAt(workload.row, revision);
  const host = report?.state.host ?? "";
  if (template?.ports[0] === undefined || host === "" || isLoopback(host)) return false;
  return privatePortsOf(template, arePortsPrivate(world)).includes(template.ports[0]);
}

function listAddresses(world: World, { workload, revision, report, ended }: PlacementRow): Readonly<Record<string, string>> {
  const owner = world.get(workloads, workload)?.row;
  if (owner === undefined || ended !== null || report === null || report.state.host === "") return {};
  const { host, ports } = report.state;
  const entries = (templateAt(owner, revision)?.ports ?? []).flatMap(({ name, protocol }) => {
    const port = ports.find((each) => each.name === name)?.port;
    const address = `${host.includes(":") ? `[${host}]` : host}:${port}`;
    return port === undefined ? [] : [[name, protocol.startsWith("http") ? `${protocol}://${address}` : address] as const];
  });
  return Object.fromEntries(entries);
}

function deriveWorkloadState(
  world: World,
  { id, row }: Workload,
  { instances, events, vacancies }: Plan,
): WorkloadSummary["state"] {
  if (row.wanted !== "running") {
    if (instances.some(({ placements }) => placements.some((each) => each.row.ended === null))) return "stopping";
    return row.wanted === "stopped" ? "stopped" : "removed";
  }
  if (!wantsInstances(row)) return row.spec.schedule === undefined && row.outcome !== null ? row.outcome : "scheduled";
  const states = instances.flatMap(({ inSpec, active: [current], finished }) => {
    if (!inSpec) return [];
    if (finished !== undefined) return finished.row.ended === "succeeded" ? "succeeded" : "failed";
    if (current === undefined || current.row.run !== row.run) return "starting";
    if (isReady(world, current)) return "running";
    return ["restarting", "unknown"].includes(derivePhase(world, current.row)) ? "degraded" : "starting";
  });
  if (states.length > 0 && states.every((state) => state === "succeeded" || state === "failed"))
    return states.includes("failed") ? "failed" : "succeeded";
  if (states.includes("degraded") || states.includes("failed")) return "degraded";
  const hasSuccessors = world.countBy(successors, "workload", id) > 0;
  const isChanging = vacancies.length > 0 || hasSuccessors || events.some(({ type }) => type === "PlacementStopOrdered");
  return states.includes("starting") || isChanging ? "starting" : "running";
}

/**
 * Why instances have no node, or null. `vacancies` are ready for an auction, and have the reasons of the last failed one. `obstacles` keep
 * an instance from its auction.
 */
function explainWait(
  world: World,
  { id, row }: Workload,
  { instances, vacancies, obstacles }: Plan,
  now: number,
): Waiting | null {
  const failedAuction = vacancies.length === 0 ? undefined : world.get(auctions, id)?.row;
  const tallies = new Tallies(failedAuction?.reasons);
  for (const { until: _until, ...reason } of obstacles) tallies.add(reason, 0);
  if (row.spec.type === "daemon" && wantsInstances(row) && !instances.some(({ inSpec }) => inSpec))
    tallies.add({ reason: "nodes", detail: "no node on duty matches" }, 0);
  const reasons = tallies.list().map((tally) => ({ ...tally, text: tallyText(tally) }));
  if (reasons.length === 0) return null;
  const until = Math.min(...obstacles.map((each) => each.until ?? Infinity));
  const unblocked = until < Infinity ? `in ${Math.ceil((until - now) / 1_000)} s` : "as soon as that changes";
  // The instances that the plan leaves out wait unless those that stand for them are about to be auctioned.
  const isAuctionDue = vacancies.length > 0 && failedAuction === undefined;
  const unlisted = isAuctionDue || !wantsInstances(row) ? 0 : countUnlisted(row.spec, instances);
  return {
    instances: obstacles.length + (failedAuction === undefined ? 0 : vacancies.length) + unlisted,
    reasons,
    auction: failedAuction?.auction ?? null,
    retry: failedAuction === undefined ? unblocked : `at once when capacity changes, and every ${retryMs / 1_000} s`,
  };
}
