/**
 * The rules of jobs on volumes: snapshots, backups, verifications, lists and restores (docs/internals/storage.md). The rules
 * are here and not in job/, because they read placements and catalogs. A catalog holds what nodes have reported of a volume's backups and
 * snapshots.
 *
 * A job is `queued`, then `running` on a node, and ends as `succeeded`, `failed` or `cancelled`. A job that replaces data (a restore from a
 * backup, or a rollback to a snapshot) has two more states: the new data is `staged` beside the volume, and then the node is `swapping` it in.
 *
 * | command          | from       | decides                                                         |
 * |------------------|------------|-----------------------------------------------------------------|
 * | RequestVolumeJob | a person   | whether a job is queued. The checks are in request-refusals.ts  |
 * | CancelVolumeJob  | a person   | whether the job ends at once, or its node is told to stop       |
 * | ReportVolumeJob  | the agent  | what a receipt changes. The end of a job is in job-outcome.ts   |
 * | ReviewVolumeJobs | the leader | the next step that follows from the rows alone. See review.ts   |
 * | AssignVolumeJob  | the leader | which bidder gets a job that does not simply go to its own node |
 */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { isSettled } from "../../cluster/generation/state.ts";
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import { sees } from "../../kernel/tenancy.ts";
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { isBidAnswer, isStillChecking } from "../../workloads/bid/answer.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { noVolume } from "../../workloads/tenant/tenant-visibility.ts";
import { isResponding } from "../failover/volume-failover.ts";
import { AssignVolumeJob, CancelVolumeJob, ReportVolumeJob, RequestVolumeJob, ReviewVolumeJobs } from "../job/commands.ts";
import { VolumeJobCancelOrdered, VolumeJobProgressed, VolumeJobReached, VolumeJobStaged } from "../job/events.ts";
import { isAllDisks } from "../job/limits.ts";
import type { JobTask } from "../job/shapes.ts";
import {
  isMachineJob,
  isOpen,
  isWaitingBackup,
  parentOf,
  replacedBy,
  replacesData,
  volumeJobs,
  type VolumeJob,
} from "../job/state.ts";
import { volumes } from "../volume/state.ts";
import { lapsedConsentRefusal } from "./absent-node.ts";
import { endBlankJob } from "./blank-snapshots.ts";
import { award, planDispatch, runsBeside } from "./dispatch.ts";
import { drillExcess } from "./drills.ts";
import { isDataGone } from "./gone-data.ts";
import { recordOutcome } from "./job-outcome.ts";
import { requestRefusal } from "./request-refusals.ts";
import { cancellation, endJob, failure, jobId, reviewVolume } from "./review.ts";
import { rankOf } from "./sets/advance.ts";
import { maySeeVolume } from "./target.ts";
import { request } from "./request.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

export const volumeJobRules = [
  RequestVolumeJob.decidedBy(decideRequest),
  CancelVolumeJob.decidedBy(decideCancellation),
  ReportVolumeJob.decidedBy(decideReceipt),
  ReviewVolumeJobs.decidedBy((world, { id: volume }, { at: now, bits }) => ({ events: reviewVolume(world, volume, now, bits) })),
  AssignVolumeJob.decidedBy(decideAssignment),
];

export const noJob = (id: string): Rejection => reject("not_found", `there is no job ${id}`, "see: aether volume job list");

function decideRequest(
  world: World,
  { id: volume, task, plannedVolumes }: typeof RequestVolumeJob.Type,
  context: DecideContext,
): Decision {
  // Another tenant's volume gets the same answer as a volume that does not exist.
  if (!maySeeVolume(world, context.actor, volume)) return noVolume(volume);
  const refusal =
    requestRefusal(world, context, volume, task) ?? lapsedConsentRefusal(world, [volume], () => task, plannedVolumes);
  if (refusal !== null) return refusal;

  const newJobId = jobId(volume, context.bits);
  const cancelOrders = cancelJobsInTheWay(world, [volume], () => task);
  // A standalone volume without data has blank snapshots, which no node stores. A job that takes or removes one succeeds in this very entry.
  const blankJobEnd = endBlankJob(world, volume, newJobId, task, context.at);
  return { events: [...cancelOrders, request(world, newJobId, task), ...blankJobEnd], answer: { job: newJobId } };
}

export function cancelJobsInTheWay(
  world: World,
  requested: readonly string[],
  taskOf: (volume: string) => JobTask,
): readonly DomainEvent[] {
  const ids = requested.flatMap((volume) => findJobsInTheWay(world, volume, taskOf(volume)).map(({ id }) => id));
  return [...new Set(ids)].map((id) => VolumeJobCancelOrdered.of(id, {}));
}

/**
 * The jobs that a new task cancels. Most jobs of an instance take turns, and a restore must wait neither for a dead node nor for upkeep.
 * So a restore, a rollback, and the list that precedes a restore cancel the instance's jobs on nodes that do not respond. A restore or a
 * rollback also cancels a running verification or drill. No task cancels a job that is still queued, or another restore or rollback.
 *
 * Nor must a restore wait behind a backup that only waits itself. review.ts cancels one that begins to wait after the restore's request.
 * If the volume's data is gone, the restore and its list cancel any scheduled backup or upkeep: that may wait for the slot of a blocked job.
 */
function findJobsInTheWay(world: World, volume: string, newTask: JobTask): readonly VolumeJob[] {
  if (!replacesData(newTask) && newTask.kind !== "list" && newTask.kind !== "read") return [];
  const instance = parentOf(volume);
  const openJobs = world.by(volumeJobs, "instance", instance);
  const stored = world.get(volumes, volume);
  const isLost = stored !== undefined && isDataGone(world, stored);
  return openJobs.filter(({ row: job }) => {
    const isQueued = job.node === null;
    if (isQueued || replacesData(job.task) || job.cancelling) return false;
    if (!isResponding(world, job.node)) return true;
    if (runsBeside(world, newTask, job)) return false;
    const isScheduledBackup = job.task.kind === "backup" && job.dueAt !== null;
    if (isLost && (isScheduledBackup || "upkeep" in job.task)) return true;
    // The restore of a machine begins by reading its definition. A read that names a disk is for the guest's files.
    const readsDefinition = newTask.kind === "read" && isAllDisks(newTask.from) && newTask.disk === undefined;
    const isRestore = replacesData(newTask) || readsDefinition;
    // An undo, or a restore right after a deployment, must not wait for the upload of the data that it replaces.
    if (isRestore && ("afterRestore" in job.task || "forLog" in job.task)) return true;
    return isRestore && (["verify", "drill"].includes(job.task.kind) || isWaitingBackup(job));
  });
}

function decideCancellation(world: World, { id }: typeof CancelVolumeJob.Type, context: DecideContext): Decision {
  const job = world.get(volumeJobs, id);
  if (job === undefined || !sees(context.actor, job.row.tenant)) return noJob(id);
  const revokedRefusal = actorRefusal(world, context);
  if (revokedRefusal !== null) return revokedRefusal;

  const { row } = job;
  if (row.cancelling || row.state === "cancelled") return nothing;
  // The person accepts the disks as they are, and the machine may start. A new machine that has none is purged.
  if (row.isTorn === true) return { events: endJob(world, job, cancellation(id)) };
  if (!isOpen(row))
    return reject("conflict", `job ${id} has ${row.state}`, `see: aether volume job list ${nameOfVolume(world, row.volume)}`);
  // The order to swap is the commit point of a restore.
  if (row.state === "swapping")
    return reject("conflict", `${row.node} is replacing the data`, `if it is dead: aether fence start ${row.node} --reason TEXT`);
  // No node knows of a queued job, so the job ends at once.
  if (row.state === "queued") return { events: endJob(world, job, cancellation(id)) };
  // A running or staged job ends with its node's receipt, or in review.ts if the node does not respond.
  return { events: [VolumeJobCancelOrdered.of(id, {})] };
}

/** A receipt holds the job's outcome, says that its data is staged, or tells its progress. A receipt that does not count is ignored, not refused. */
function decideReceipt(world: World, command: typeof ReportVolumeJob.Type, context: DecideContext): Decision {
  const { id, stamp, state: receipt } = command;
  const job = world.get(volumeJobs, id);
  if (job === undefined || !answersNewestOrder(world, job, context.actor.name, receipt.index)) return nothing;

  if ("outcome" in receipt) return { events: recordOutcome(world, job, receipt.outcome, context) };
  if ("reached" in receipt) {
    const { set } = job.row;
    const step = receipt.reached;
    const isDue = step !== "captured" || set?.passed === "prepared";
    const isNew = set?.inStep === true && isDue && rankOf(step) > rankOf(set.reached);
    return isNew ? { events: [VolumeJobReached.of(id, { step })] } : nothing;
  }
  if ("staged" in receipt) {
    // `replacedBy` lists the volumes that a restore, a rollback or a clone writes. Other jobs have nothing to stage.
    const canBeStaged = job.row.state === "running" && replacedBy(job.row).length > 0;
    return canBeStaged ? { events: [VolumeJobStaged.of(id, {})] } : nothing;
  }
  if (!isNewer(stamp, job.row.report?.stamp)) return nothing;
  return { events: [VolumeJobProgressed.of(id, { stamp, progress: receipt.progress })] };
}

/**
 * A receipt counts only from the node that got the order, from the same incarnation of that node, and for the newest index of the order.
 * The orders to cancel and to swap each raise the index. A job that is queued or has ended has no order.
 */
function answersNewestOrder(world: World, { row: { order } }: VolumeJob, node: string, orderIndex: number): boolean {
  if (order === null || order.node !== node || order.index !== orderIndex) return false;
  return findCandidate(world, node)?.incarnation === order.incarnation;
}

function decideAssignment(world: World, { id, bids }: typeof AssignVolumeJob.Type): Decision {
  const job = world.get(volumeJobs, id);
  // After a recovery the cluster is not settled until all agents have reported, and no work is placed meanwhile.
  if (job === undefined || job.row.state !== "queued" || !isSettled(world)) return nothing;
  // The rows may have changed since the leader asked for bids, so that the job must now wait, or goes to its volume's node.
  const needsBids = "among" in planDispatch(world, job);
  if (!needsBids) return nothing;
  const overQuota = job.row.task.kind === "drill" ? drillExcess(world, job.row) : null;
  if (overQuota !== null) return { events: [failure(id, overQuota)] };

  // `award` orders the job on the best bidder, or records `why` no node can take it. It gives no event if the job has that reason already.
  const awarded = award(world, job, bids);
  const [event] = awarded;
  // A drill that waited for room would raise no alert. A node that is only slow to bid is asked again.
  const delay = event === undefined ? job.row.delay : "why" in event && String(event["why"]);
  const hasAllBids = Object.entries(bids).every(([node, bid]) => isFinalAnswer(bid) || !isResponding(world, node));
  if (job.row.task.kind === "drill" && typeof delay === "string" && hasAllBids) return { events: [failure(id, delay)] };
  if (event === undefined) return nothing;

  // A job that no node can take stays queued, except for the clone and the restore of a whole machine. While these waited for room they
  // would hold up the machine's backups or its start, so they fail once every node that was asked has answered.
  const failsWithoutNode = isMachineJob(job.row) && replacedBy(job.row).length > 0;
  if (failsWithoutNode && "why" in event && Object.values(bids).every(isFinalAnswer))
    return { events: endJob(world, job, failure(id, String(event["why"]))) };
  return { events: awarded };
}

/** A busy node may not have checked all needs in time, and is asked again. */
const isFinalAnswer = (bid: unknown): boolean => isBidAnswer(bid) && !isStillChecking(bid);
