/**
 * A workload's state for readers. Nothing of it is stored: it is derived from the workload's row, its placements and their nodes, by way of
 * the plan that the scheduler would make now (plan.ts). The first state that applies is shown:
 *
 * 1. `waiting`: an instance cannot be auctioned or load its update, its auction has failed, or no node matches a daemon.
 * 2. `stopping`, `stopped`, `removed`: an operator does not want the workload running.
 * 3. `scheduled`, or the outcome of its run: a job has no run now.
 * 4. `succeeded`, `failed`, `degraded`, `starting`, `running`: the states of its instances, summed up.
 *
 * A placement is *ready* if it is wanted running, runs, passes its checks, and its node is not lost.
 */
import { agents } from "../../cluster/agent/state.ts";
import { arePortsPrivate } from "../../cluster/cluster/port-policy.ts";
import { findingsField } from "../../cluster/findings/findings-field.ts";
import { auctionId } from "../../workloads/auction/events.ts";
import { listUsedVolumes, nameVolumesIn, quoteNode } from "../../storage/volume/lacks.ts";
import { Tallies, tallyText } from "../../workloads/auction/reasons.ts";
import { auctions } from "../../workloads/auction/state.ts";
import { describeFence } from "../../workloads/placement/fence-progress.ts";
import { addressText, isLoopback } from "../../kernel/address.ts";
import type { World } from "../../kernel/world.ts";
import { cutOffChooser, isChoiceOutdated, stopsWhenCutOff } from "../../workloads/placement/cut-off.ts";
import type { StopReason } from "../../workloads/placement/events.ts";
import type { Placement, PlacementRow } from "../../workloads/placement/state.ts";
import { ownerships } from "../../sources/ownership/state.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";
import { privatePortsOf, publishedPortsOf } from "../../workloads/spec/private-ports.ts";
import {
  isSlotStopped,
  overdueSince,
  templateAt,
  wantsInstances,
  workloads,
  type WorkloadRow,
} from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { placementPresence } from "../../workloads/placement/eligibility.ts";
import {
  countsAsReady,
  countDeclared,
  countUnlisted,
  isReady,
  type Instance,
  type Workload,
} from "../../workloads/placement/instances.ts";
import { isCurrent, peersOf } from "../../storage/drbd/state.ts";
import { showLeftBehind } from "../mobility/left-behind.ts";
import { hasScratchRoot } from "../../workloads/spec/scratch-root.ts";
import { holdsUpDrain, localVolumesOf, migrationOf, whyImmovable } from "../mobility/migratable.ts";
import { findApplication } from "../../workloads/workload/owned.ts";
import type { Obstacle } from "../plan/obstacle.ts";
import { planWorkload, type Plan } from "../plan/plan.ts";
import type { InstanceShown, Waiting, WorkloadShown, WorkloadSummary } from "../../workloads/workload/shapes.ts";
import { secretPathsOf } from "../../workloads/spec/secrets.ts";
import { successorId, successors } from "../../workloads/successor/state.ts";
import { hasInputs } from "../plan/succession.ts";
import { showFurtherNics, showNic } from "../../workloads/network/show.ts";
import { fullNameField, volumeNameField } from "../../workloads/names/resolve.ts";
import { volumesOfWorkload } from "../../workloads/placement/volume-users.ts";
import { minAvailableOf } from "../../workloads/workload/stopped-instances.ts";
import { rolesField } from "../../workloads/placement/roles.ts";
import { publicHostOf } from "../../cluster/public-address/public-host.ts";
import { listSnapshots } from "../../storage/backup/target.ts";
import { faultField } from "../../storage/volume/fault.ts";
import { keepsRootDisk, showRootDisks } from "../../workloads/placement/own-files.ts";
import { hasUnkeptRootDisk } from "../../workloads/placement/unkept-root-disk.ts";
import { explainComingSwitchover } from "../../storage/standby/switchover.ts";
import { explainSupply } from "../demand/explain.ts";
import { explainAwaitedDisk } from "../../storage/cloud-disk/show.ts";

type WorkloadState = WorkloadSummary["state"];
type PlacementState = InstanceShown["state"];

/** What one instance adds to the state of its workload. */
type InstanceState = "succeeded" | "failed" | "degraded" | "starting" | "running";

/** A failed auction is repeated this often, because a node's load, programs and temperature change without any change of the rows. */
export const retryMs = 15_000;

export function showWorkload(world: World, workload: Workload, now: number): WorkloadShown {
  const { spec } = workload.row;
  const plan = planWorkload(world, workload, now);
  const current = new Set(currentPlacements(plan));
  const earlier = plan.instances.flatMap(({ placements }) => placements.filter((placement) => !current.has(placement)));
  const chooseWhenCutOff = cutOffChooser(world, workload);
  const attachedVolumes = world
    .by(volumes, "user", workload.id)
    .flatMap(({ id, row }) => (row.attachedTo === undefined ? [] : { id, instance: row.attachedTo }));
  const secrets = secretPathsOf(spec.template, spec.tenant);
  const minAvailable = minAvailableOf(world, workload);
  // An ownership may be left from another tenant's workload of this name, so it is shown only if the tenants agree.
  const ownership = world.get(ownerships, `${workloads.name}/${workload.id}`)?.row;
  return {
    ...summariseWorkload(world, workload, now, plan),
    version: workload.version,
    ...(minAvailable > 0 && { minAvailable }),
    spec,
    ...(ownership?.tenant === (spec.tenant ?? null) && { owner: ownership.owner }),
    instances: Array.from(current, (placement) => ({
      ...showInstance(world, placement),
      ...showCutOff(placement.row, chooseWhenCutOff),
      ...showMigration(world, workload, placement),
    })),
    earlier: earlier.toSorted((a, b) => b.row.since - a.row.since).map((placement) => showInstance(world, placement)),
    volumes: volumesOfWorkload(world, workload.id).map((volume) => showOwnVolume(world, workload, volume)),
    ...showRootDisks(world, workload.id),
    ...(secrets.length > 0 && { secrets }),
    ...(attachedVolumes.length > 0 && { attachedVolumes }),
  };
}

export function summariseWorkload(
  world: World,
  workload: Workload,
  now: number,
  plan = planWorkload(world, workload, now),
): WorkloadSummary {
  const { spec, revision, run, outcome, nextRunAt, since } = workload.row;
  const current = currentPlacements(plan);
  // The summary has room for one node and one address.
  const representative = current.find((placement) => isReady(world, placement)) ?? current[0];
  const waiting = explainWait(world, workload, plan, now);
  const application = findApplication(world, workload);
  const overdue = overdueSince(workload.row, now);
  const stopped = plan.instances.filter(({ inSpec, slot }) => inSpec && isSlotStopped(workload.row, slot));
  return {
    name: workload.id,
    state: deriveWorkloadState(world, workload, plan, waiting),
    kind: spec.template.kind,
    type: spec.type,
    tenant: spec.tenant ?? null,
    ...(application !== undefined && { application, ...fullNameField(world, workload.id) }),
    labels: spec.labels,
    node: representative?.row.node ?? null,
    address: representative === undefined ? null : findAddress(world, representative.row),
    ...(representative !== undefined && isAddressPrivate(world, workload, representative.row) && { isAddressPrivate: true }),
    ready: plan.instances.filter(({ active }) => active.some((placement) => countsAsReady(world, placement))).length,
    desired: wantsInstances(workload.row) ? countDeclared(spec, plan.instances) - stopped.length : 0,
    ...(stopped.length > 0 && { stoppedInstances: stopped.map(({ slot }) => `${workload.id}.${slot}`) }),
    revision,
    run,
    outcome,
    nextRunAt,
    ...(overdue !== undefined && { overdueSince: overdue }),
    since,
    waiting,
    ...(workload.row.wanted === "running" &&
      findingsField(world, [
        [workloads.name, workload.id],
        ["routing", spec.service ?? workload.id],
      ])),
  };
}

/** Counts the workloads in each state, without the removed ones. It yields after each workload, and the world may change then. */
export function* countStates(world: World, now: number): Generator<void, Record<string, number>, undefined> {
  const counts: Record<string, number> = {};
  const ids = Array.from(world.all(workloads), ({ id }) => id);
  for (const id of ids) {
    const workload = world.get(workloads, id);
    if (workload === undefined || isRemoved(workload.row.wanted)) continue;
    const plan = planWorkload(world, workload, now);
    const state = deriveWorkloadState(world, workload, plan, explainWait(world, workload, plan, now));
    counts[state] = (counts[state] ?? 0) + 1;
    yield;
  }
  return counts;
}

/** Of the instance's first port, or else of its bridged NIC. */
const findAddress = (world: World, row: Placement["row"], addresses = listAddresses(world, row)): string | null =>
  Object.values(addresses)[0] ?? showNic(world, row).nic?.address ?? null;

export function showInstance(world: World, placement: Placement): InstanceShown {
  const { id, row } = placement;
  const { workload, node, revision, run, placed, since } = row;
  const { health = "unknown", restarts = 0, exit = null, unenforced = [], powerCuts } = row.report?.state ?? {};
  const state = derivePlacementState(world, row);
  const addresses = listAddresses(world, row);
  const bridged = showNic(world, row);
  return {
    name: `${workload}.${row.slot}`,
    ...fullNameField(world, `${workload}.${row.slot}`),
    placement: id,
    workload,
    node,
    state,
    // The last report of a lost node says nothing about the present.
    health: state === "unknown" ? "unknown" : health,
    ready: isReady(world, placement),
    ...(state !== "unknown" && rolesField(row)),
    address: findAddress(world, row, addresses),
    addresses,
    ...bridged,
    ...showFurtherNics(row),
    ...(powerCuts && { powerCuts }),
    ...(row.deferredRevisions !== undefined && row.ended === null && { isUpdateDeferred: true }),
    revision,
    run,
    restarts,
    exit,
    message: chooseMessage(world, placement, state),
    unenforced,
    auction: auctionId(placed.index, row.n),
    placedAt: placed.at,
    since,
  };
}

/** The placements that have not ended, and those that have finished the present run. */
const currentPlacements = ({ instances }: Plan): readonly Placement[] =>
  instances.flatMap(({ placements, finished }) => placements.filter((each) => each.row.ended === null || each === finished));

function deriveWorkloadState(world: World, workload: Workload, plan: Plan, waiting: Waiting | null): WorkloadState {
  const { row } = workload;
  if (waiting !== null) return "waiting";
  const wanted = plan.instances.filter(({ inSpec, slot }) => inSpec && !isSlotStopped(row, slot));
  const areAllStopped = wanted.length === 0 && plan.instances.some(({ inSpec }) => inSpec);
  if (row.wanted !== "running" || areAllStopped) {
    const hasLivePlacement = plan.instances.some(({ placements }) => placements.some((each) => each.row.ended === null));
    if (hasLivePlacement) return "stopping";
    // A workload that is being purged is shown as removed.
    return isRemoved(row.wanted) ? "removed" : "stopped";
  }
  const isJobWithoutRun = !wantsInstances(row);
  if (isJobWithoutRun && row.isPaused === true) return "stopped";
  // A job with a schedule is `scheduled` between its runs, also if the last one has failed.
  if (isJobWithoutRun) return row.spec.schedule === undefined && row.outcome !== null ? row.outcome : "scheduled";

  const states = wanted.map((instance) => deriveInstanceState(world, row, instance));
  const haveAllFinished = states.length > 0 && states.every((state) => state === "succeeded" || state === "failed");
  if (haveAllFinished) return states.includes("failed") ? "failed" : "succeeded";
  if (states.includes("degraded") || states.includes("failed")) return "degraded";
  return states.includes("starting") || isAboutToChange(world, workload, plan) ? "starting" : "running";
}

/** An instance that moves counts by the newer of its two placements. */
function deriveInstanceState(world: World, workload: WorkloadRow, { active, finished }: Instance): InstanceState {
  if (finished !== undefined) return finished.row.ended === "succeeded" ? "succeeded" : "failed";
  const [current] = active;
  // An instance of an earlier run awaits its update or restart, so it counts as starting even while it is ready.
  if (current === undefined || current.row.run !== workload.run) return "starting";
  if (countsAsReady(world, current)) return "running";
  if (current.row.report?.state.isPaused === true) return "degraded";
  // An instance that runs and fails its readiness check counts as starting, and not as degraded.
  const state = derivePlacementState(world, current.row);
  return state === "restarting" || state === "unknown" ? "degraded" : "starting";
}

/** Whether an instance seeks a node, has a successor that holds room for it, or is about to be ordered to stop. */
function isAboutToChange(world: World, { id }: Workload, { vacancies, events }: Plan): boolean {
  if (vacancies.length > 0 || world.countBy(successors, "workload", id) > 0) return true;
  return events.some(({ type }) => type === "PlacementStopOrdered");
}

/**
 * Why instances have no node, or null. The plan's `obstacles` keep instances from their auctions. Its `vacancies` are ready for an auction:
 * they count as waiting only once an auction has failed, and then have that auction's reasons.
 */
export function explainWait(world: World, workload: Workload, plan: Plan, now: number): Waiting | null {
  const { id, row } = workload;
  const { instances, vacancies, obstacles } = plan;
  const failedAuction = vacancies.length === 0 ? undefined : world.get(auctions, id)?.row;
  const isDaemonWithoutNodes = row.spec.type === "daemon" && wantsInstances(row) && !instances.some(({ inSpec }) => inSpec);
  if ((failedAuction?.reasons.length ?? 0) === 0 && obstacles.length === 0 && !isDaemonWithoutNodes) return null;

  const tallies = new Tallies(failedAuction?.reasons);
  // An obstacle is a reason that no node is counted for.
  for (const { until: _until, ...reason } of obstacles) tallies.add(reason, 0);
  if (isDaemonWithoutNodes) tallies.add({ reason: "nodes", detail: "no node on duty matches" }, 0);
  for (const reason of explainSupply(world, workload, now, plan)) tallies.add(reason, 0);
  const volumeIds = listUsedVolumes(world, workload);
  const reasons = tallies.list().map((tally) => ({ ...tally, text: nameVolumesIn(world, tallyText(tally), volumeIds) }));

  // A plan lists only 16 of the instances that have neither a placement nor a volume. The unlisted ones wait, unless the listed ones are
  // about to be auctioned.
  const isAuctionDue = vacancies.length > 0 && failedAuction === undefined;
  const unlistedCount = isAuctionDue || !wantsInstances(row) ? 0 : countUnlisted(row.spec, instances);
  const turnedDownCount = failedAuction === undefined ? 0 : vacancies.length;
  return {
    instances: obstacles.length + turnedDownCount + unlistedCount,
    reasons,
    auction: failedAuction?.auction ?? null,
    retry: failedAuction === undefined ? obstacleRetryText(obstacles, now) : auctionRetryText,
  };
}

const auctionRetryText = `at once when capacity changes, and every ${retryMs / 1_000} s`;

/** Some obstacles end by themselves, at their `until`. The earliest of these times is shown. */
function obstacleRetryText(obstacles: readonly Obstacle[], now: number): string {
  const endTimes = obstacles.map(({ until }) => until ?? Infinity);
  const earliestEnd = Math.min(...endTimes);
  return earliestEnd < Infinity ? `in ${Math.ceil((earliestEnd - now) / 1_000)} s` : "as soon as that changes";
}

function derivePlacementState(world: World, row: PlacementRow): PlacementState {
  if (row.ended !== null) return row.ended;
  const isNodeLostOrGone = placementPresence(world, row) !== "present";
  if (isNodeLostOrGone) return "unknown";
  if (row.stop !== null) return "stopping";
  if (row.report === null) return "placed";
  // A report of another run is from before a restart that has been ordered.
  return row.report.state.run === row.run ? row.report.state.phase : "starting";
}

/**
 * An instance shows one message, the first of these that is not empty: what has happened to its node, why it was ordered to stop, the
 * message of its last report, and the load of an update that it waits for.
 */
function chooseMessage(world: World, placement: Placement, state: PlacementState): string {
  const { row } = placement;
  const reported = explainAwaitedDisk(world, row) ?? quoteNode(world, row);
  return nodeText(world, row, state) || stopText(row) || reported || successorText(world, placement);
}

function nodeText(world: World, { node, ended }: PlacementRow, state: PlacementState): string {
  if (state === "unknown") return `node ${node} is lost`;
  if (state === "fenced") return `node ${node} was proven off`;
  if (ended !== null) return "";
  const fence = describeFence(world, node);
  const isFenceUnderWay = fence !== undefined && fence.waitsFor !== null;
  return isFenceUnderWay ? `fence of ${node}: ${fence.status}` : "";
}

const stopTexts: Readonly<Record<StopReason, string>> = {
  unwanted: "",
  updated: "makes way for an update or a restore",
  moved: "leaves this node",
  replaced: "replaced on another node",
  preempted: "preempted by a workload of higher priority",
};

function stopText({ stop, migratedTo, migrationFault }: PlacementRow): string {
  if (migratedTo !== undefined) return `migrated to ${migratedTo}`;
  if (stop === null) return "";
  if (stop === "moved" && migrationFault !== undefined)
    return `${stopTexts.moved} without a live migration: ${migrationFault.why}`;
  return stopTexts[stop];
}

/** The node that is chosen as the placement's successor loads the update. */
function successorText(world: World, { id, row }: Placement): string {
  const successor = world.get(successors, successorId(row.workload, row.slot))?.row;
  if (successor?.replaces !== id || row.ended !== null || hasInputs(successor)) return "";
  return `it runs on while ${successor.node} loads revision ${successor.revision}`;
}

/**
 * The address of each port that the node has reported, by the port's name: a URL for http and https, and else HOST:PORT. An instance with
 * an interface of its own reports its private address, but visitors reach its published ports at its node's.
 */
function listAddresses(world: World, row: PlacementRow): Readonly<Record<string, string>> {
  const { workload, revision, report, ended } = row;
  const workloadRow = world.get(workloads, workload)?.row;
  if (workloadRow === undefined || ended !== null || report === null || report.state.host === "") return {};
  const { host, ports, published = [] } = report.state;
  const nodeHost = world.get(agents, row.node)?.row.report?.state.host;
  const listeners = [
    ...(nodeHost === undefined ? [] : published.map((port) => ({ ...port, host: nodeHost }))),
    ...ports.map((port) => ({ ...port, host })),
  ];
  // The placement may still run an earlier template than the workload's.
  const template = templateAt(workloadRow, revision);
  if (template == null) return {};
  const entries = template.ports.flatMap((port) => {
    const { name, protocol } = port;
    const listener = listeners.find((reported) => reported.name === name);
    if (listener === undefined) return [];
    const scheme = protocol.startsWith("http") ? `${protocol}://` : "";
    const isPublic = publishedPortsOf(template, workloadRow.spec.tenant).includes(port);
    const shownHost = isPublic ? publicHostOf(world, row.node, listener.host) : listener.host;
    return [[name, scheme + addressText({ host: shownHost, port: listener.port })] as const];
  });
  return Object.fromEntries(entries);
}

/** Whether only the cluster's nodes reach the first port, which is the one in the summary. An address on loopback is not marked so. */
function isAddressPrivate(world: World, workload: Workload, { revision, report }: PlacementRow): boolean {
  const template = templateAt(workload.row, revision);
  const host = report?.state.host ?? "";
  if (template?.ports[0] === undefined || host === "" || isLoopback(host)) return false;
  return privatePortsOf(template, arePortsPrivate(world)).includes(template.ports[0]);
}

/** What a singleton does when its node is cut off. A placement keeps its choice, so a choice that has changed since needs a restart. */
function showCutOff(row: PlacementRow, chooseWhenCutOff: ReturnType<typeof cutOffChooser>): Partial<InstanceShown> {
  if (row.singleton !== true || row.ended !== null) return {};
  const whenCutOff = stopsWhenCutOff(row) ? "stop" : "run";
  if (!isChoiceOutdated(row, chooseWhenCutOff)) return { whenCutOff };
  return { whenCutOff, whenCutOffAfterRestart: whenCutOff === "stop" ? "run" : "stop" };
}

/** Whether a virtual machine can migrate live, and what a drain does if it cannot. */
function showMigration(world: World, workload: Workload, placement: Placement): Partial<InstanceShown> {
  const { id, row } = placement;
  const { template } = workload.row.spec;
  if (template.kind !== "vm" || row.ended !== null) return {};
  const drainWaits = holdsUpDrain(world, workload, row) || hasUnkeptRootDisk(world, row);
  const rootDisk = drainWaits || keepsRootDisk(world, row) ? "kept" : "lost";
  return {
    migration: {
      operation: migrationOf(world, id) ?? null,
      blocker: whyImmovable(world, placement),
      fault: row.migrationFault?.why ?? null,
      holdsUpDrain: drainWaits,
      ...(hasScratchRoot(template) && { rootDisk }),
      ...showLeftBehind(world, localVolumesOf(world, row)),
    },
  };
}

function showOwnVolume(world: World, { row: { spec } }: Workload, volume: Volume): WorkloadShown["volumes"][number] {
  const { id, row } = volume;
  const stayingSnapshots = peersOf(row).length === 0 ? [] : listSnapshots(world, id).map(({ name }) => name);
  const hasCurrentDrbdCopy = peersOf(row).some((copy) => isCurrent(world, copy));
  return {
    id,
    ...(spec.service === undefined && spec.application === undefined ? {} : volumeNameField(world, id)),
    node: row.node,
    driver: row.driver,
    sizeBytes: row.sizeBytes,
    deleting: row.wanted === "deleted",
    ...faultField(world, volume),
    ...((hasCurrentDrbdCopy || explainComingSwitchover(world, volume) !== null) && { hasCurrentCopy: true }),
    ...(stayingSnapshots.length > 0 && { stayingSnapshots }),
  };
}
