/** What can be wrong with a workload. A service's rules use these for the workloads of its releases. */
import { findSourceOf } from "../../sources/git-source/state.ts";
import { ownerships } from "../../sources/ownership/state.ts";
import { sees } from "../../kernel/tenancy.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { isActive, placements, type Placement } from "../../workloads/placement/state.ts";
import { volumesOfWorkload } from "../../workloads/placement/volume-users.ts";
import { isReady, type Workload } from "../../workloads/placement/instances.ts";
import { summariseWorkload } from "../../scheduling/workload/show.ts";
import { describeSilence } from "../../scheduling/workload/silence.ts";
import { WorkloadRemoved, WorkloadRunEnded, WorkloadSlotsStopped, WorkloadStopped } from "../../workloads/workload/events.ts";
import { isSlotStopped } from "../../workloads/workload/state.ts";
import { nameOfWorkload } from "../../workloads/names/resolve.ts";
import {
  allOf,
  because,
  change,
  isMild,
  isFromGit,
  link,
  reword,
  unknown,
  type Explanation,
  type Inquiry,
  type Rule,
} from "./chain.ts";
import { eventsOfWorkload, findNewestChange } from "./definitions.ts";
import { explainInstance, instanceName, mayFail } from "./instance-rules.ts";
import { describeOutside, explainRefusal, listFailingNeeds, listImpairedNeeds, listUnmetNeeds, nodesOf } from "./needs.ts";
import { explainNode, fullDisk, silent } from "./node-rules.ts";
import { withFailedRequests } from "./request-rules.ts";
import { findCause } from "./suspects.ts";
import { sourceRules } from "./source-rules.ts";
import { volumeRules } from "./volume-rules.ts";
import { explainWait } from "./waiting-rules.ts";

/** Instances of one workload mostly fail alike, so only so many are explained. */
const instancesMax = 5;

/** The newest placement of each instance that is wanted. */
export function currentPlacements({ world }: Inquiry, { id, row }: Workload): readonly Placement[] {
  const isWanted = ({ row: { slot } }: Placement): boolean =>
    !isSlotStopped(row, slot) && (row.spec.type === "daemon" || Number(slot) < row.spec.replicas);
  const all = world.by(placements, "workload", id).filter(isWanted);
  return [...new Map(all.toSorted((a, b) => a.row.serial - b.row.serial).map((each) => [each.row.slot, each])).values()];
}

/** Why instances fail, or else why they have no node. */
export const explainInstances: Rule<Workload> = (workload, inquiry) => {
  const failures = currentPlacements(inquiry, workload)
    .filter((placement) => mayFail(inquiry, workload, placement))
    .slice(0, instancesMax)
    .flatMap((placement) => explainInstance(workload, placement, inquiry) ?? []);
  const grave = failures.find((each) => !isMild(each));
  if (grave !== undefined) return grave;
  const { waiting } = summariseWorkload(inquiry.world, workload, inquiry.now);
  return waiting === null ? failures[0] : explainWait(workload, waiting, inquiry);
};

const notWanted: Rule<Workload> = (workload, inquiry) => {
  const { id, row } = workload;
  if (row.wanted === "running") return undefined;
  const isStopped = row.wanted === "stopped";
  const [order] = eventsOfWorkload(inquiry, workload, isStopped ? WorkloadStopped : WorkloadRemoved);
  const last = link(
    `workload/${id}`,
    `${fullNameOf(inquiry.world, id)} is ${isStopped ? "stopped" : "removed"}`,
    order ?? { at: row.since },
  );
  const name = nameOfWorkload(inquiry.world, id);
  const undo = { stopped: `aether workload start ${name}`, removed: `aether workload recover ${name}`, purged: undefined }[
    row.wanted
  ];
  return { ...change(inquiry, last, order, undo), gravity: "down" };
};

const noReplicas: Rule<Workload> = (workload, inquiry) => {
  const { id, row } = workload;
  if (row.wanted !== "running" || row.spec.type === "daemon" || row.spec.replicas > 0) return undefined;
  const symptom = link(`workload/${id}`, `${id} has no instances`);
  const found = findNewestChange(inquiry, workload);
  const before = found?.keys.find(({ key }) => key === "replicas")?.before;
  const scale = `aether workload scale ${nameOfWorkload(inquiry.world, id)} --instances ${before ?? "N"}`;
  if (found === undefined || before == null) return { links: [symptom], cause: "change", next: scale, gravity: "down" };
  return because(symptom, { ...found.explanation, ...(!isFromGit(found.explanation) && { undo: scale }) }, "down");
};

const stoppedInstances: Rule<Workload> = (workload, inquiry) => {
  const { id, row } = workload;
  const [slot] = row.stoppedSlots ?? [];
  if (slot === undefined || row.wanted !== "running") return undefined;
  const [order] = eventsOfWorkload(inquiry, workload, WorkloadSlotsStopped);
  const stop = change(
    inquiry,
    link(`workload/${id}`, `${id}.${slot} is stopped`, order),
    order,
    `aether workload start ${nameOfWorkload(inquiry.world, id)}.${slot}`,
  );
  return { ...stop, gravity: countReady(inquiry, workload) === 0 ? "down" : "mild" };
};

const countReady = (inquiry: Inquiry, { id }: Workload): number =>
  new Set(inquiry.world.by(placements, "workload", id).flatMap((each) => (isReady(inquiry.world, each) ? each.row.slot : [])))
    .size;

const failingInstances: Rule<Workload> = (workload, inquiry) => {
  const { id, row } = workload;
  const cause = row.wanted === "running" ? explainInstances(workload, inquiry) : undefined;
  if (cause === undefined || isMild(cause)) return cause;
  const name = fullNameOf(inquiry.world, id);
  if (row.spec.type === "job")
    return because(link(`workload/${id}`, `job ${name} ${row.outcome === "failed" ? "has failed" : "does not get on"}`), cause);
  const { ready, desired } = summariseWorkload(inquiry.world, workload, inquiry.now);
  const serving = countServing(ready, cause, inquiry);
  const state = describeShortage(id, serving, desired, inquiry);
  return because(link(`workload/${id}`, `${name} ${state}`), cause, serving === 0 ? "down" : undefined);
};

/** An instance in a crash loop is ready for moments, in which it should not count. The one that it is to replace serves all the while. */
export function countServing(ready: number, { links: [first], crashLoop: crashing }: Explanation, { world }: Inquiry): number {
  if (ready !== 1 || crashing === undefined || first?.thing !== `placement/${crashing.id}`) return ready;
  if (!isReady(world, crashing)) return ready;
  const ofInstance = world.by(placements, "instance", `${crashing.row.workload}.${crashing.row.slot}`);
  return ofInstance.some((each) => each.id !== crashing.id && isReady(world, each)) ? ready : 0;
}

export function describeShortage(id: string, ready: number, desired: number, { world }: Inquiry): string {
  if (ready === 0) return describeSilence(world, id) === undefined ? "is down: no instance is ready" : "may be down";
  return ready < desired
    ? `is degraded: ${ready} of ${desired} instances are ready`
    : "still runs its earlier instances, and cannot replace them";
}

/** Why a job's run does not end. Undefined if none runs. */
export const explainLongRun: Rule<Workload> = (workload, inquiry) => {
  const placement = currentPlacements(inquiry, workload).find(({ row }) => isActive(row));
  if (placement === undefined) return undefined;
  const { node, since } = placement.row;
  const { template } = workload.row.spec;
  const name = instanceName(inquiry, placement);
  const run = link(
    `placement/${placement.id}`,
    `${name} on ${node} still runs${template.timeoutMs === undefined ? ", and has no timeout" : ""}`,
    { at: since },
  );
  const lastEnd = eventsOfWorkload(inquiry, workload, WorkloadRunEnded).find(({ event }) => event.outcome === "succeeded");
  const onset = { at: since, workedUntil: lastEnd?.at ?? 0 };
  const cause = findCause([`workload/${workload.id}`], onset, listFailingNeeds(template, [node], onset, inquiry), inquiry);
  return cause === undefined ? { ...unknown(run, `aether logs ${name}`), note: describeOutside(template) } : because(run, cause);
};

const pausedSchedule: Rule<Workload> = ({ id, row }, inquiry) => {
  if (row.isPaused !== true) return undefined;
  const pause = link(`workload/${id}`, `the schedule of ${fullNameOf(inquiry.world, id)} is paused`);
  const [need] = listUnmetNeeds(row.spec.template, [], inquiry);
  const stopped: Explanation = {
    links: [link(pause.thing, "its application is stopped")],
    cause: "change",
    undo: `aether app start ${row.spec.application}`,
  };
  return because(pause, need ?? stopped, "partial");
};

/** Instances count as ready until their node is lost, but one on a silent node may serve nobody. */
function listSilences({ id, row: { spec } }: Workload, inquiry: Inquiry): readonly Explanation[] {
  const owner = spec.service ?? id;
  const thing = `${spec.service === undefined ? "workload" : "app-service"}/${owner}`;
  const nodes = nodesOf(inquiry, owner);
  const silences = nodes.flatMap((node) => {
    const cause = explainNode(node, inquiry, [silent]);
    return cause === undefined
      ? []
      : because(link(thing, `nothing is heard of ${fullNameOf(inquiry.world, owner)} on ${node}`), cause);
  });
  return silences.length < nodes.length ? silences : silences.map((each) => ({ ...each, gravity: "down" }));
}

/** What is wrong with the workload's nodes, volumes and connections. */
export const listFaultsAround = (workload: Workload, inquiry: Inquiry): readonly Explanation[] => [
  ...listSilences(workload, inquiry),
  ...listOtherFaults(workload, inquiry),
];

function listOtherFaults({ id, row }: Workload, inquiry: Inquiry): readonly Explanation[] {
  const owner = row.spec.service ?? id;
  const nodes = nodesOf(inquiry, owner);
  const refusal = explainRefusal(owner, inquiry);
  return [
    ...volumesOfWorkload(inquiry.world, id).flatMap((volume) => allOf(volumeRules, volume, inquiry)),
    ...nodes.flatMap((node) => explainNode(node, inquiry, [fullDisk]) ?? []),
    ...(refusal === undefined ? [] : [{ ...refusal, gravity: "mild" as const }]),
  ];
}

/** What is wrong around instances that are ready themselves. A program without a check is ready although it cannot do its work. */
export function explainEnvironment(workload: Workload, inquiry: Inquiry): readonly Explanation[] {
  const { id, row } = workload;
  const owner = row.spec.service ?? id;
  if (row.wanted !== "running" || countReady(inquiry, workload) === 0) return [];
  const silences = listSilences(workload, inquiry);
  if (silences[0]?.gravity === "down") return [...silences, ...listOtherFaults(workload, inquiry)];
  const needs = listUnmetNeeds(row.spec.template, nodesOf(inquiry, owner), inquiry);
  const faults = [
    ...listOtherFaults(workload, inquiry),
    ...listImpairedNeeds(row.spec.template, inquiry).map((need) => ({ ...need, gravity: "partial" as const })),
  ];
  const despiteReadiness = (finding: Explanation): Explanation =>
    reword(finding, (text) => `${fullNameOf(inquiry.world, owner)} is ready, but ${text}`);
  const lacks = needs.map((need) => withFailedRequests(owner, need, inquiry) ?? despiteReadiness(need));
  return [...lacks, ...silences, ...faults.map(despiteReadiness)];
}

/** Why the git source that owns this object does not apply its newest commit. */
export function explainSource(object: string, title: string, inquiry: Inquiry): readonly Explanation[] {
  const source = findSourceOf(inquiry.world, inquiry.world.get(ownerships, object)?.row.owner ?? "");
  if (source === undefined || !sees(inquiry.caller, source.row.spec.tenant)) return [];
  const symptom = link(`git-source/${source.id}`, `${title} does not follow its repository`);
  return allOf(sourceRules, source, inquiry).map((finding) => because(symptom, finding, "mild"));
}

export function explainWorkload(workload: Workload, inquiry: Inquiry): readonly Explanation[] {
  return [
    ...allOf([notWanted, noReplicas, failingInstances, stoppedInstances, pausedSchedule], workload, inquiry),
    ...explainEnvironment(workload, inquiry),
    ...explainSource(`workload/${workload.id}`, workload.id, inquiry),
  ];
}
