/** Evaluates a deployment's candidate by the state of its instances: crashes, refusals, and the deadlines for becoming ready. */
import type { DeploymentRow } from "../deployment/state.ts";
import type { World } from "../../kernel/world.ts";
import { isActive, isUnready, type Placement } from "../../workloads/placement/state.ts";
import { isStateful } from "../../scheduling/plan/careful-update.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { planWorkload } from "../../scheduling/plan/plan.ts";
import { summariseWorkload } from "../../scheduling/workload/show.ts";
import { hasInputs } from "../../scheduling/plan/succession.ts";
import { successors } from "../../workloads/successor/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { Side } from "./sides.ts";
import { awaitedServiceOf, causeOf } from "../../workloads/placement/causes.ts";
import { hasReadyInstance } from "../../scheduling/workload/trace.ts";
import { agents } from "../../cluster/agent/state.ts";
import { addedAgents } from "../../maintenance/node-scaling/state.ts";
import { explainSupply } from "../../scheduling/demand/explain.ts";
import { awaitsMachine } from "../../workloads/auction/reasons.ts";
import { quoteNode } from "../../storage/volume/lacks.ts";
import { explainAwaitedDisk } from "../../storage/cloud-disk/show.ts";

export const crashesMax = 2;
/** An instance that is refused this many times fails the release. Each try is on another node, if there are enough. */
const refusalsMax = 3;

/** Why a candidate fails, and the placement that the reason is about. */
export interface Fault {
  readonly reason: string;
  readonly placement?: Placement | undefined;
}

/** `predicate` follows the instance's name. */
const blame = (placement: Placement, predicate: string): Fault => ({ reason: `${nameOf(placement)} ${predicate}`, placement });

/** Why the candidate has failed at once, without a deadline; undefined if it has not. */
export function brokenBy(world: World, { placements, mayComplete }: Side, { requestedAt }: DeploymentRow): Fault | undefined {
  // Placements from before this deployment was requested are not held against it.
  const own = placements.filter(({ row }) => row.placed.at >= requestedAt);
  const crashed = own.find(({ row }) => (row.report?.state.restarts ?? 0) >= crashesMax);
  if (crashed !== undefined) return blame(crashed, `${describeRestart(crashed)} twice: ${statusText(world, crashed)}`);
  const ended = own.find(
    ({ row }) => row.stop === null && (row.ended === "failed" || (row.ended === "succeeded" && mayComplete !== true)),
  );
  if (ended !== undefined) return blame(ended, `has ended: ${statusText(world, ended)}`);
  const [refused] =
    [...Map.groupBy(own, ({ row }) => row.slot).values()].find(
      (all) => all.length >= refusalsMax && all.every(({ row }) => row.ended === "refused"),
    ) ?? [];
  return refused && blame(refused, `could not be started: ${statusText(world, refused)}`);
}

/** An instance whose earlier attempts to start have failed, until an attempt runs. Undefined if there is no such instance. */
export function findFailedStart(world: World, { placements }: Side, { requestedAt }: DeploymentRow): Fault | undefined {
  const own = placements.filter(({ row }) => row.placed.at >= requestedAt).toSorted((a, b) => a.row.serial - b.row.serial);
  for (const attempts of Map.groupBy(own, ({ row }) => row.slot).values()) {
    const refused = attempts.filter(({ row }) => row.ended === "refused");
    const last = refused.at(-1);
    const hasStarted = attempts.some(
      ({ row }) => row.ended !== "refused" && (row.report?.state.phase ?? "starting") !== "starting",
    );
    if (last !== undefined && !hasStarted)
      return blame(last, `could not be started (attempt ${refused.length} of ${refusalsMax}): ${statusText(world, last)}`);
  }
  return undefined;
}

/**
 * Why a careful update has failed at the first crash; undefined if it has not. A second crash might come only after the next instance is
 * replaced. Once no ready instance of the stable release is left to protect, the usual limit holds.
 */
export function firstCrash(world: World, stable: Side, { placements }: Side, { requestedAt }: DeploymentRow): Fault | undefined {
  if (stable.ready.length === 0) return undefined;
  const crashed = placements.find(({ row }) => row.placed.at >= requestedAt && (row.report?.state.restarts ?? 0) > 0);
  return crashed && blame(crashed, `${describeRestart(crashed)}: ${statusText(world, crashed)}`);
}

/** While a new run awaits its health check, the message is that check's, and no longer says how the last run has ended. */
function describeRestart({ row: { report } }: Placement): string {
  if (report === null) return "crashed";
  const { phase, health, message } = report.state;
  const awaitsCheck = phase === "running" && health === "unknown" && message !== "";
  return awaitsCheck || causeOf(report.state) === "unhealthy" ? "was restarted" : "crashed";
}

/** The time at which the deployment fails if nothing changes, and the fault to record then. */
export interface Deadline {
  readonly at: number;
  readonly fault: () => Fault;
}

/**
 * The deadline of a candidate that has traffic and no ready instance. It waits one evaluation interval, so that a killed instance can come
 * back. Instances that an order has taken down get as long as a start may take, which after scaling to 0 begins at `scaledAt`.
 */
export function outageDeadline(
  world: World,
  { ready, size, placements }: Side,
  row: DeploymentRow,
  scaledAt = 0,
): Deadline | undefined {
  if (ready.length > 0 || size === 0 || row.split === null) return undefined;
  const { evaluateMs, startMs } = row.rollout;
  // An instance that fails its readiness check stays in its phase, so only its last receipt says since when.
  const changedAt = placements.map((each) => (isUnready(each.row) ? each.at : each.row.since));
  const downSince = Math.max(row.stage?.since ?? row.since, ...changedAt);
  const interruptedAt = row.stage?.interruptedAt;
  const at = interruptedAt === undefined ? downSince + evaluateMs : Math.max(downSince, interruptedAt, scaledAt) + startMs;
  const last = placements.find((each) => isActive(each.row));
  const detail = (): string => (last === undefined ? "" : `; ${nameOf(last)}: ${statusText(world, last)}`);
  return { at, fault: () => ({ reason: `no instance is healthy${detail()}`, placement: last }) };
}

/**
 * The deadline of a first release that holds without a ready instance, such as after a preemption. No other release could take its traffic,
 * so it gets the whole progress deadline. Without one its hold would never end, and the service would refuse further deployments.
 * The time at 0 instances does not count, so the deadline begins no earlier than `scaledAt`.
 */
export function firstHoldDeadline(world: World, side: Side, row: DeploymentRow, now: number, scaledAt = 0): Deadline | undefined {
  if (row.state !== "holding" || side.ready.length > 0 || side.size === 0) return undefined;
  const { deadlineMs } = row.rollout;
  const at = Math.max(row.since, scaledAt, ...side.placements.map((each) => each.at)) + deadlineMs;
  return { at, fault: () => describeStall(world, side, deadlineMs, now) };
}

/** The deadline of an instance that fails its readiness check. That causes no restart to count, so it gets as long as a start may take. */
export function unreadyDeadline(world: World, { placements }: Side, { rollout }: DeploymentRow): Deadline | undefined {
  const [first] = placements.filter(({ row }) => isActive(row) && isUnready(row)).toSorted((a, b) => a.at - b.at);
  const fault = (one: Placement): Fault =>
    blame(one, `was not ready for ${rollout.startMs / 1_000} s: ${statusText(world, one)}`);
  return first && { at: first.at + rollout.startMs, fault: () => fault(first) };
}

/** One for each instance that has its node, and is not ready yet. */
export function startDeadlines(world: World, side: Side, row: DeploymentRow): readonly Deadline[] {
  const { startMs } = row.rollout;
  return side.placements
    .filter((each) => isActive(each.row) && !isReady(world, each))
    .map((each) => ({
      at: Math.max(row.since, each.row.placed.at) + startMs,
      fault: () =>
        blame(
          each,
          `was not healthy within ${startMs / 1_000} s: ${explainAwaitedDisk(world, each.row) ?? latenessText(world, each)}`,
        ),
    }));
}

/** The earliest deadline while a step is prepared: an instance that is not ready in time, or no progress at all. */
export function preparationDeadline(world: World, side: Side, row: DeploymentRow, now: number): Deadline {
  const { startMs, deadlineMs } = row.rollout;
  const late = startDeadlines(world, side, row);
  // An instance that is replaced in place gets no placement while its node cannot load the release.
  const unloaded = world.by(successors, "workload", side.workload).flatMap(({ id, row: { node, report } }) => {
    if (report === null || report.fault === null) return [];
    if (report.isFinal) return { at: row.since, fault: () => ({ reason: `${id} runs on: ${report.fault}` }) };
    return { at: row.since + startMs, fault: () => ({ reason: `${node} could not load ${id}: ${report.fault}` }) };
  });
  const stalled = {
    at: Math.max(stalledAt(side, row), awaitedMachineAt(world, side, now) + deadlineMs),
    fault: () => describeStall(world, side, deadlineMs, now),
  };
  return [...late, ...unloaded].reduce((first, each) => (each.at < first.at ? each : first), stalled);
}

const describeStall = (world: World, side: Side, deadlineMs: number, now: number): Fault => ({
  reason: `no progress for ${deadlineMs / 1_000} s: ${preparationText(world, side, now)}`,
  placement: listHindered(world, side)[0],
});

/** When the last machine came that a pool has added for the side, or `now` while one is starting. Its time is not the release's fault. */
function awaitedMachineAt(world: World, side: Side, now: number): number {
  const workload = world.get(workloads, side.workload);
  if (workload !== undefined && explainSupply(world, workload, now).some(awaitsMachine)) return now;
  const added = side.placements.filter(({ row }) => world.get(addedAgents, row.node) !== undefined);
  return Math.max(0, ...added.map(({ row }) => world.get(agents, row.node)?.row.since.at ?? 0));
}

const uncheckedText = "its health check has not passed";

/** The exit in the report of an instance that runs is that of an earlier run, which the agent may have ended for failing this check. */
function latenessText(world: World, placement: Placement): string {
  const state = placement.row.report?.state;
  return state?.phase === "running" && state.message === "" ? uncheckedText : statusText(world, placement);
}

/** When the side has made no progress for too long. The last instance to become ready must first run for `healthyMs`. */
export function stalledAt({ ready, release }: Side, { since, rollout: { deadlineMs, healthyMs } }: DeploymentRow): number {
  // In a stateful service the next instance only begins to stop after that time.
  const waitMs = isStateful(release.spec) && ready.length > 0 ? healthyMs + deadlineMs : Math.max(deadlineMs, healthyMs + 1);
  return Math.max(since, ...ready.map(({ at }) => at)) + waitMs;
}

/** When the instances that the side has so far will have run for long enough. Infinity without any, and while one is not ready. */
export function firstProvenAt({ ready, placements }: Side, { rollout }: DeploymentRow): number {
  const isOneUnready = placements.filter(({ row }) => isActive(row)).length > ready.length;
  return ready.length === 0 || isOneUnready ? Infinity : Math.max(...ready.map(({ at }) => at)) + rollout.healthyMs;
}

/** When all of the side's instances will have run for long enough. Infinity while one is missing. */
export const provenAt = ({ ready, size }: Side, row: DeploymentRow): number =>
  ready.length < size ? Infinity : Math.max(0, ...ready.map(({ at }) => at + row.rollout.healthyMs));

export function preparationText(world: World, side: Side, now: number): string {
  const why = findBlocker(world, side, now);
  return `${side.ready.length} of ${side.size} ready${why === undefined ? "" : `; ${why}`}`;
}

/** What keeps an instance from being placed or from becoming ready. */
export function findBlocker(world: World, side: Side, now: number): string | undefined {
  const { workload } = side;
  const stored = world.get(workloads, workload);
  const plan = stored && planWorkload(world, stored, now);
  const waiting =
    stored &&
    summariseWorkload(world, stored, now, plan)
      .waiting?.reasons.map(({ text }) => text)
      .join("; ");
  const [unhealthy] = listHindered(world, side);
  const floor = [...(plan?.holds.values() ?? [])].find(({ by }) => by === "min-available");
  if (waiting !== undefined) return `it waits for a node: ${waiting}${floor === undefined ? "" : `; ${floor.why}`}`;
  if (unhealthy !== undefined)
    return `${nameOf(unhealthy)}: ${explainAwaitedDisk(world, unhealthy.row) ?? statusText(world, unhealthy)}`;
  const loading = world.by(successors, "workload", workload).find(({ row }) => !hasInputs(row));
  return loading && `${loading.id} runs on while ${loading.row.node} loads the release`;
}

/** The instances that are not ready, and whose nodes say why. */
const listHindered = (world: World, { placements }: Side): readonly Placement[] =>
  placements.filter((each) => isActive(each.row) && !isReady(world, each) && (each.row.report?.state.message ?? "") !== "");

/** Whether the hindered instances all wait on their nodes for their first start, such as for an image or for another service. */
export function isPreparedByNodes(world: World, side: Side): boolean {
  const states = listHindered(world, side).flatMap(({ row }) => row.report?.state ?? []);
  return states.length > 0 && states.every(({ phase, restarts }) => phase === "starting" && restarts === 0);
}

export const nameOf = ({ row }: Placement): string => `${row.workload}.${row.slot}`;

/** Why an instance is not well, from its node's last report. */
export function statusText(world: World, { row }: Placement): string {
  const { report } = row;
  if (report === null) return "its node has not reported";
  const { message, exit, phase } = report.state;
  const awaited = awaitedServiceOf(report.state);
  // In the private network, a node learns of a service's instances only once it has a task that uses them.
  if (awaited !== undefined && hasReadyInstance(world, awaited)) return "its node is looking up the services that it uses";
  if (message !== "") return quoteNode(world, row, message).replace(/; it restarts after .*/, "");
  if (exit === null) return phase === "running" ? uncheckedText : `it is ${phase}`;
  if (exit.oom) return "out of memory";
  return exit.signal === null ? `exit code ${exit.code ?? "unknown"}` : `killed by ${exit.signal}`;
}
