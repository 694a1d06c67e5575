/** Why no node takes an instance. The scheduler gives the reasons, and these rules find what has brought them about. */
import type { World } from "../../kernel/world.ts";
import { AgentLabelled } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { AuctionClosed, AuctionFailed } from "../../workloads/auction/events.ts";
import type { Reason } from "../../workloads/auction/reasons.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { PlacementStopOrdered } from "../../workloads/placement/events.ts";
import { placements, type Placement } from "../../workloads/placement/state.ts";
import { volumesOfWorkload } from "../../workloads/placement/volume-users.ts";
import { PoolRemoved, PoolSet } from "../../workloads/pool/events.ts";
import { findCandidate, mismatch } from "../../workloads/placement/eligibility.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import type { Waiting } from "../../workloads/workload/shapes.ts";
import { visibleWorkload } from "../../workloads/tenant/tenant-visibility.ts";
import { portKey } from "../../workloads/spec/needs.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import { TenantSet } from "../../workloads/tenant/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import {
  askOperator,
  because,
  change,
  fault,
  firstOf,
  isTenant,
  isFromGit,
  link,
  restoreCommand,
  startOfStreak,
} from "./chain.ts";
import type { Explanation, Inquiry, Rule } from "./chain.ts";
import { eventsOfWorkload, findNewestChange } from "./definitions.ts";
import { nodeTopic, type Logged } from "./history.ts";
import { listUnmetNeeds } from "./needs.ts";
import { absenceRules, explainNode, fullDisk } from "./node-rules.ts";
import { hasHomeNode } from "../../workloads/spec/node-folders.ts";
import { lostVolume, waitingDisk } from "./volume-rules.ts";
import { resolveBackupPolicy } from "../../storage/backup/target.ts";
import { findMissingVolume } from "../../storage/volume/lacks.ts";
import { nameOfWorkload, nameOfVolume } from "../../workloads/names/resolve.ts";

interface Wait {
  readonly workload: Workload;
  readonly reasons: readonly string[];
  /** Its placements that have ended or were ordered to, newest first. */
  readonly former: readonly Placement[];
  /** The index of its newest placement: at that entry a node still took it. 0 if it has had none. */
  readonly lastPlaced: number;
}

type Constraints = Workload["row"]["spec"]["constraints"];

const nodesMax = 32;
const unavailableRules = [...absenceRules, fullDisk];

export function explainWait(workload: Workload, waiting: Waiting, inquiry: Inquiry): Explanation {
  const { world } = inquiry;
  const all = world.by(placements, "workload", workload.id).toSorted((a, b) => b.row.placed.index - a.row.placed.index);
  const former = all.filter(({ row }) => row.ended !== null || row.stop !== null || row.moving);
  const reasons = waiting.reasons.map(({ reason }) => reason);
  const auctions = eventsOfWorkload(inquiry, workload, AuctionFailed, AuctionClosed);
  const onset = startOfStreak(auctions, ({ event }) => event.type === AuctionFailed.type);
  const count = waiting.instances === 1 ? "an instance" : `${waiting.instances} instances`;
  // That other pools have nodes explains nothing, unless its own pool has none.
  const own = waiting.reasons.filter(({ reason }) => reason !== "pool" || reasons.length === 1);
  const text = `no node takes ${count}: ${own.map((each) => each.text).join("; ")}`;
  const symptom = link(`auction/${workload.id}`, text, onset);
  const cause = firstOf(waitingRules, { workload, reasons, former, lastPlaced: all[0]?.row.placed.index ?? 0 }, inquiry);
  return cause === undefined ? fault(symptom, chooseNextStep(world, workload, own)) : because(symptom, cause);
}

/** In a cluster that was made from a backup, each node lacks the volumes' data. */
export function chooseNextStep(world: World, workload: Workload, reasons: readonly Reason[]): string {
  const volume = findMissingVolume(world, workload, reasons);
  if (volume === undefined) return `aether workload show ${nameOfWorkload(world, workload.id)}`;
  const name = nameOfVolume(world, volume);
  const hasRepository = resolveBackupPolicy(world, volume).repository !== undefined;
  return hasRepository ? `aether volume restore ${name}` : `aether volume show ${name}`;
}

const stoppedService: Rule<Wait> = ({ workload, reasons }, inquiry) =>
  reasons.includes("stopped") ? listUnmetNeeds(workload.row.spec.template, [], inquiry)[0] : undefined;

const lostData: Rule<Wait> = ({ workload }, inquiry) =>
  volumesOfWorkload(inquiry.world, workload.id).flatMap(
    (volume) => lostVolume(volume, inquiry) ?? waitingDisk(volume, inquiry) ?? [],
  )[0];

const preempted: Rule<Wait> = ({ workload, former: [last], lastPlaced }, inquiry) => {
  if (last?.row.stop !== "preempted") return undefined;
  const order = eventsOfWorkload(inquiry, workload, PlacementStopOrdered).find(({ event }) => event.id === last.id);
  if ((order?.index ?? Infinity) < lastPlaced) return undefined;
  const rival = visibleWorkload(inquiry.world, inquiry.caller, order?.event.by ?? "");
  const name = rival === undefined ? "a workload" : fullNameOf(inquiry.world, rival.row.spec.service ?? rival.id);
  const preemption = link(
    `placement/${last.id}`,
    `${name}, of a higher priority, has taken its place on ${last.row.node}`,
    order,
  );
  const found = rival && findNewestChange(inquiry, rival);
  if (rival === undefined || found === undefined) return fault(preemption, "add a node, or raise its `priority`");
  if (found.keys.length > 0 || rival.row.spec.service !== undefined) return because(preemption, found.explanation);
  const [created] = found.explanation.links;
  const links = found.explanation.links.map((each) => (each === created ? { ...each, text: `${name} was told to start` } : each));
  const stop = isFromGit(found.explanation) ? undefined : `aether workload stop ${nameOfWorkload(inquiry.world, rival.id)}`;
  return because(preemption, { ...found.explanation, links, undo: found.explanation.undo ?? stop });
};

/** The nodes to which its data or its file ties it, or on which all that match are unavailable. */
const onlyNodesAway: Rule<Wait> = ({ workload, former }, inquiry) => {
  const { world } = inquiry;
  const { constraints, template } = workload.row.spec;
  const held = volumesOfWorkload(world, workload.id).flatMap(({ row }) => (isShared(row.driver) ? [] : row.node));
  const stays = hasHomeNode(workload.row.spec) || template.singleton;
  const tied = [...held, ...(stays ? world.by(placements, "workload", workload.id).map(({ row }) => row.node) : [])];
  const matching = listMatchingNodes(inquiry, workload);
  const areAllAway = matching.every((node) => node.unavailable !== null || node.hasFullDisk === true);
  const lastNodes = former.map(({ row }) => row.node).filter((name) => matching.some((node) => node.name === name));
  const wanted = areAllAway ? [...lastNodes, ...matching.map(({ name }) => name), ...constraints.nodes] : [];
  return explainFirstNode(tied, inquiry, absenceRules) ?? explainFirstNode(wanted, inquiry, unavailableRules);
};

/** It stops at the first node that is available, so it reads many rows only in a cluster in which few nodes match. */
function listMatchingNodes({ world }: Inquiry, { row: { spec } }: Workload) {
  const found = [];
  for (const { id } of world.all(agents)) {
    const node = findCandidate(world, id);
    if (node === undefined || mismatch(node, spec.constraints) !== null) continue;
    found.push(node);
    if (node.unavailable === null && node.hasFullDisk !== true) break;
  }
  return found.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

function explainFirstNode(nodes: readonly string[], inquiry: Inquiry, rules: readonly Rule<string>[]): Explanation | undefined {
  for (const node of [...new Set(nodes)].slice(0, nodesMax)) {
    const explanation = explainNode(node, inquiry, rules);
    if (explanation !== undefined) return explanation;
  }
  return undefined;
}

/** A change that only the cluster's operators may make or know. */
function operatorsChange(inquiry: Inquiry, thing: string, text: string, logged: Logged): Explanation {
  if (isTenant(inquiry)) return fault(link(thing, text, logged), askOperator);
  return change(inquiry, link(thing, text, logged), logged, restoreCommand(inquiry, thing, logged));
}

/** The change since which the node does not fit. Its limits count only if the workload has no instance there. */
function explainLabelling(node: string, wanted: Constraints, countsLimits: boolean, inquiry: Inquiry): Explanation | undefined {
  const candidate = findCandidate(inquiry.world, node);
  if (candidate === undefined) return undefined;
  const { labels, limits } = candidate.profile;
  const what = mismatch(candidate, wanted) ?? (countsLimits && Object.keys(limits).length > 0 ? "limits" : null);
  if (what === null || what === "node") return undefined;
  const labellings = inquiry.history.of(nodeTopic(node), AgentLabelled);
  const logged =
    what === "labels"
      ? startOfStreak(labellings, ({ event: { profile } }) => mismatch({ ...candidate, profile }, wanted) === what)
      : labellings[0];
  const lacking = Object.entries(wanted.labels).flatMap(([key, value]) => (labels[key] === value ? [] : `${key}=${value}`));
  const effect = what === "labels" && lacking.length > 0 ? `it lacks the required ${lacking.join(", ")}` : "it no longer fits";
  return logged && operatorsChange(inquiry, `agent/${node}`, `a change of node ${node} set its ${what}, so ${effect}`, logged);
}

/** Changes of the nodes that it ran on, of its pool and of its tenant, where the scheduler gives that kind of reason. */
function listOutsideChanges({ workload, reasons, former }: Wait, inquiry: Inquiry): readonly Explanation[] {
  const { world, history } = inquiry;
  const { tenant, constraints } = workload.row.spec;
  const left = new Set([...former.map(({ row }) => row.node), ...constraints.nodes]);
  // An instance runs on when its node stops fitting, and then cannot be replaced.
  const nodes = new Set([...left, ...world.by(placements, "workload", workload.id).map(({ row }) => row.node)]);
  const labellings = [...nodes]
    .slice(0, nodesMax)
    .flatMap((node) => explainLabelling(node, constraints, left.has(node), inquiry) ?? []);
  const isOverQuota = tenant !== undefined && reasons.some((reason) => reason.endsWith("-quota"));
  const [quota] = isOverQuota ? history.of(`tenant/${tenant}`, TenantSet) : [];
  const [pool] = reasons.some((reason) => ["pool", "cpu", "memory"].includes(reason))
    ? history.of(`pool/${constraints.pool}`, PoolSet, PoolRemoved)
    : [];
  return [
    ...labellings,
    ...(quota === undefined
      ? []
      : [operatorsChange(inquiry, `tenant/${tenant}`, `the quota of tenant ${tenant} was set`, quota)]),
    ...(pool === undefined
      ? []
      : [operatorsChange(inquiry, `pool/${constraints.pool}`, `pool ${constraints.pool} was changed`, pool)]),
  ];
}

/** Its own change, if it has not been placed in full since. A change that adds instances may have had some of them placed. */
function findOwnChange({ workload, lastPlaced }: Wait, inquiry: Inquiry): Explanation | undefined {
  const found = findNewestChange(inquiry, workload);
  if (found?.index == null) return undefined;
  const wasClosed = eventsOfWorkload(inquiry, workload, AuctionClosed, PlacementStopOrdered).some(
    ({ index, event }) => index > (found.index ?? 0) && (event.type === AuctionClosed.type || event.reason !== "updated"),
  );
  const lostOne = inquiry.world
    .by(placements, "workload", workload.id)
    .some(({ row }) => row.ended !== null && row.placed.index > (found.index ?? 0));
  return found.index > lastPlaced || (!wasClosed && !lostOne) ? found.explanation : undefined;
}

/** The newest of what has changed since a node last took it. */
const newestChange: Rule<Wait> = (wait, inquiry) => {
  const indexOf = ({ links }: Explanation): number => links[0]?.index ?? 0;
  const left = explainFirstNode(
    wait.former.map(({ row }) => row.node),
    inquiry,
    absenceRules,
  );
  const outside = [...listOutsideChanges(wait, inquiry), left ?? []].flat().filter((each) => indexOf(each) > wait.lastPlaced);
  const [winner, ...others] = [...outside, findOwnChange(wait, inquiry) ?? []].flat().toSorted((a, b) => indexOf(b) - indexOf(a));
  return winner && { ...winner, rivals: others.flatMap(({ links }) => links[0] ?? []) };
};

const takenPort: Rule<Wait> = (wait, inquiry) => {
  const { id, row } = wait.workload;
  if (!wait.reasons.includes("port")) return undefined;
  for (const { host, protocol } of row.spec.template.ports) {
    const users = host === undefined ? [] : inquiry.world.by(workloads, "port", portKey(host, protocol));
    const holder = users.find(
      (each) => each.id !== id && each.row.wanted === "running" && visibleWorkload(inquiry.world, inquiry.caller, each.id),
    );
    if (holder === undefined) continue;
    const taken = link(
      `workload/${holder.id}`,
      `${fullNameOf(inquiry.world, holder.row.spec.service ?? holder.id)} has port ${host} too`,
    );
    const own = findOwnChange(wait, inquiry);
    return own === undefined ? fault(taken, "choose another port") : because(taken, own);
  }
  return undefined;
};

const waitingRules: readonly Rule<Wait>[] = [stoppedService, lostData, preempted, onlyNodesAway, takenPort, newestChange];
