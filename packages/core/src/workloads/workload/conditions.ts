/** What can be wrong with workloads. A check that gives "unknown" neither raises nor resolves its alert. */
import type { Condition } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { isActive, isUnready, placements, workloadOf, type Placement } from "../placement/state.ts";
import { wantsInstances, workloads, type WorkloadRow } from "./state.ts";
import { placementPresence } from "../scheduler/eligibility.ts";
import { isReady } from "../scheduler/instances.ts";
import { showInstance, summariseWorkload } from "../scheduler/show.ts";

const wokenBy = {
  placement: (_world: World, id: string) => [workloadOf(id)],
  agent: (world: World, node: string) => world.by(placements, "node", node).map(({ row }) => row.workload),
};

const cost = (world: World, name: string): number => 1 + world.countBy(placements, "workload", name) / 5;

const show = (name: string) => ({ when: "to see why", command: `aether workload show ${name}` });

/**
 * For so long after a start, an instance's state says little: one that crashes every few seconds is ready in between, and a new one is not
 * ready yet.
 */
const settledMs = 60_000;

/** The log's time may be ahead of the clock. */
const isRecent = (at: number, now: number, withinMs = settledMs): boolean => Math.abs(now - at) < withinMs;

/** Whether the instance crashes every few minutes. 250 s is below the alert's default `forMs`, so a single further crash raises no alert. */
const isShaky = ({ row }: Placement, now: number): boolean =>
  isActive(row) && (row.report?.state.restarts ?? 0) >= 3 && isRecent(row.since, now, 250_000);

/**
 * Whether it is on a lost node, and runs on there without the cluster, as a daemon or a workload that stays does. The node has its own
 * alert.
 */
const isAway = (world: World, { row }: Placement, { spec }: WorkloadRow): boolean =>
  isActive(row) && (spec.type === "daemon" || row.stay === true) && placementPresence(world, row) === "lost";

function isFailing(world: World, placement: Placement, workload: WorkloadRow, now: number): boolean {
  const { row } = placement;
  const { run, spec } = workload;
  const report = row.report?.state;
  if (row.ended === "failed") return row.stop === null && !row.retired && report?.run === run;
  if (!isActive(row) || isAway(world, placement, workload)) return false;
  if (placementPresence(world, row) !== "present") return spec.type !== "daemon";
  if (report?.phase === "restarting" || ((report?.restarts ?? 0) > 0 && isRecent(row.since, now))) return true;
  return spec.type !== "job" && !isReady(world, placement);
}

/** Whether the instance has just been placed and has not crashed. An update or a drain has such instances for as long as it takes. */
const isStarting = ({ row }: Placement, now: number): boolean =>
  isActive(row) &&
  (row.report?.state.restarts ?? 0) === 0 &&
  row.report?.state.phase !== "restarting" &&
  isRecent(row.since, now);

export const workloadConditions: readonly Condition<WorkloadRow>[] = [
  {
    name: "workload-failing",
    about: "instances crash or are not ready, or a job has failed; critical when none is ready",
    severity: "warning",
    forMs: 300_000,
    recheckMs: 15_000,
    cost,
    wokenBy,
    check(row, name, world, now) {
      if (row.wanted !== "running") return null;
      if (row.outcome === "failed") return { summary: `job ${name} has failed`, next: show(name), needsPerson: true };
      if (!wantsInstances(row)) return null;
      const all = world.by(placements, "workload", name);
      const failing = new Set(all.filter((each) => isFailing(world, each, row, now)));
      const shaky = failing.size === 0 ? all.find((each) => isShaky(each, now)) : undefined;
      if (shaky !== undefined)
        return {
          summary: `workload ${name} is degraded: ${showInstance(world, shaky).name} has restarted again`,
          next: show(name),
        };
      // A job's run may still fail, so only its end resolves an alert.
      if (failing.size === 0) return row.spec.type === "job" ? "unknown" : null;
      const isDown = row.spec.type !== "job" && !all.some((each) => !failing.has(each) && isReady(world, each));
      const first = [...failing].find((each) => isDown || !isStarting(each, now));
      if (first === undefined) return "unknown";
      const instance = showInstance(world, first);
      const ownFault = instance.exit === null || isUnready(first.row) ? "is not ready" : "keeps failing";
      const fact = instance.state === "unknown" ? "is on a lost node" : ownFault;
      return {
        summary: `workload ${name} is ${isDown ? "down" : "degraded"}: ${instance.name} ${fact}`,
        next: show(name),
        severity: isDown ? "critical" : "warning",
      };
    },
  },
  {
    name: "job-overdue",
    about: "a scheduled job's due time has passed, and its run before has not ended",
    severity: "warning",
    forMs: 60_000,
    recheckMs: 15_000,
    check(row, name, _world, now) {
      if (row.nextRunAt === null || (!wantsInstances(row) && now < row.nextRunAt)) return null;
      // Time alone makes a run overdue. Due times that have piled up count also in the moment between two runs.
      if (now < row.nextRunAt + 1_000) return "unknown";
      const hint =
        row.spec.template.timeoutMs === undefined ? "to see the run (a timeout in its file would end it)" : "to see the run";
      return { summary: `job ${name} is overdue: its run before has not ended`, next: { ...show(name), when: hint } };
    },
  },
  {
    name: "workload-unplaced",
    about: "no node takes an instance; critical when none of a service is ready",
    severity: "warning",
    forMs: 120_000,
    recheckMs: 15_000,
    cost,
    wokenBy: { ...wokenBy, auction: (_world, name) => [name] },
    check(row, name, world, now) {
      const workload = world.get(workloads, name);
      const { waiting = null, ready = 0 } =
        workload !== undefined && wantsInstances(row) ? summariseWorkload(world, workload, now) : {};
      if (waiting === null) return null;
      const away = world.by(placements, "workload", name).filter((each) => isAway(world, each, row)).length;
      if (away > 0 && away >= waiting.instances) return null;
      return {
        summary: `workload ${name} waits for a node: ${waiting.reasons[0]?.text}`,
        next: show(name),
        severity: ready === 0 && row.spec.type === "service" ? "critical" : "warning",
      };
    },
  },
];
