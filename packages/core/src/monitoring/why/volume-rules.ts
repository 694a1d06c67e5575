/** What can be wrong with a volume. */
import { AgentReported } from "../../cluster/agent/events.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import { jobsOf, volumeJobs } from "../../storage/job/state.ts";
import { isStoreStep, parseLockHost } from "../../storage/job/waits.ts";
import { VolumeDeletionOrdered } from "../../storage/volume/events.ts";
import { fullnessOf } from "../../storage/volume/fullness.ts";
import { unbound, type Volume } from "../../storage/volume/state.ts";
import { usedBytesOf } from "../../storage/volume/usage.ts";
import { fullNameOfPart } from "../../workloads/names/resolve.ts";
import { isShared, isStandalone } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { workloadsOfVolume } from "../../workloads/placement/volume-users.ts";
import {
  askOperator,
  because,
  change,
  fault,
  isTenant,
  link,
  startOfStreak,
  type Explanation,
  type Inquiry,
  type Rule,
} from "./chain.ts";
import { nodeTopic } from "./history.ts";
import { absenceRules, explainNode, fullDisk } from "./node-rules.ts";
import { isInNodeFolder } from "../../workloads/spec/drivers.ts";
import { explainMissingStandby } from "../../storage/failover/standby-status.ts";
import { wantsStandby } from "../../storage/failover/with-standby.ts";
import { backupCommandOf } from "../../storage/backup/sets/backup-command.ts";
import { describeLostVolume } from "../../storage/backup/unavailable.ts";
import { CloudDiskAssigned, CloudDiskOrdered, CloudDiskReported } from "../../storage/cloud-disk/events.ts";
import { answerOf, type CloudDisk } from "../../storage/cloud-disk/state.ts";
import { describeWaitingDisk } from "../../storage/cloud-disk/show.ts";

export const volumeName = ({ world }: Inquiry, id: string): string => fullNameOfPart(world, id) ?? id;

const deleted: Rule<Volume> = ({ id, row }, inquiry) => {
  if (row.wanted !== "deleted") return undefined;
  const [order] = inquiry.history.of(`volume/${id}`, VolumeDeletionOrdered);
  return change(inquiry, link(`volume/${id}`, `volume ${volumeName(inquiry, id)} is being deleted`, order), order);
};

export const lostVolume: Rule<Volume> = (volume, inquiry) => {
  const finding = describeLostVolume(inquiry.world, volume);
  if (finding === undefined) return undefined;
  const next = isTenant(inquiry) ? askOperator : `${finding.next.when}: ${finding.next.command}`;
  return fault(link(`volume/${volume.id}`, finding.summary, volume.row.lost), next);
};

export const waitingDisk: Rule<Volume> = (volume, inquiry) => {
  const finding = describeWaitingDisk(inquiry.world, volume);
  if (finding === null) return undefined;
  const next = isTenant(inquiry) ? askOperator : `${finding.next.when}: ${finding.next.command}`;
  return fault(link(`volume/${volume.id}`, finding.summary), next);
};

/** Why `node` has not mounted the disk yet, although no call to the vendor fails. */
export function explainArrivingDisk({ id, row }: CloudDisk, node: string, inquiry: Inquiry): Explanation {
  const thing = `cloud-disk/${id}`;
  const failure = row.attachment?.node === node ? answerOf(row.attachment)?.fault : undefined;
  if (failure != null) {
    const next = isTenant(inquiry) ? askOperator : `aether node logs ${node}`;
    return fault(link(thing, `${node} cannot mount the cloud disk ${id}: ${failure}`), next);
  }
  const next = `nothing: the instance starts by itself once ${node} has mounted the disk`;
  const [assignment, earlier] = inquiry.history.of(thing, CloudDiskAssigned, CloudDiskOrdered);
  const mount = inquiry.history.of(thing, CloudDiskReported).find(({ event }) => event.state.state === "mounted");
  if (assignment === undefined || earlier === undefined || (mount?.index ?? 0) > assignment.index)
    return fault(link(thing, `the cloud disk ${id} is on its way to ${node}`), next);
  const move = link(thing, `the cloud disk ${id} is moving from ${earlier.event.node} to ${node}`, assignment);
  const absence = explainNode(earlier.event.node, inquiry, absenceRules);
  // To bring the earlier node back would not hasten the move.
  return absence === undefined ? fault(move, next) : because(move, { ...absence, undo: undefined, next });
}

export const absentNode: Rule<Volume> = (volume, inquiry) => {
  const { id, row } = volume;
  const ofDisk = waitingDisk(volume, inquiry);
  if (ofDisk !== undefined) return ofDisk;
  const node = isShared(row.driver) || row.node === unbound ? undefined : explainNode(row.node, inquiry, absenceRules);
  return node && because(link(`volume/${id}`, `volume ${volumeName(inquiry, id)} on ${row.node} cannot be used`), node);
};

export const fullVolume: Rule<Volume> = (volume, inquiry) => {
  const { world, history } = inquiry;
  const { id, row } = volume;
  const usedBytes = usedBytesOf(world, volume);
  const fullness = fullnessOf(usedBytes ?? 0, row.sizeBytes);
  // A machine's disk keeps every block that its guest has ever written.
  const isDisk = workloadsOfVolume(world, id).some((name) => world.get(workloads, name)?.row.spec.template.kind === "vm");
  if (usedBytes === null || fullness === "roomy" || isDisk) return undefined;
  const onset = startOfStreak(history.of(nodeTopic(row.node), AgentReported), ({ event }) => {
    const usage = event.state.volumeUsage?.find((each) => each.volume === id);
    return fullnessOf(usage?.usedBytes ?? 0, row.sizeBytes) === fullness;
  });
  const name = volumeName(inquiry, id);
  const state = fullness === "nearly-full" ? "is nearly full" : "is full";
  const text = `volume ${name} ${state}: it holds ${bytesText(usedBytes)} of ${bytesText(row.sizeBytes)}`;
  const grow = isStandalone(id) ? `aether volume grow ${name} --size SIZE` : "raise its size in the file";
  return {
    ...fault(
      link(`volume/${id}`, text, onset),
      `delete files, or ${grow}; to find and delete them: aether workload browse --help`,
    ),
    gravity: fullness === "nearly-full" ? "mild" : undefined,
  };
};

const fullNode: Rule<Volume> = ({ id, row }, inquiry) => {
  const node = isInNodeFolder(row.driver) ? explainNode(row.node, inquiry, [fullDisk]) : undefined;
  return node && because(link(`volume/${id}`, `volume ${volumeName(inquiry, id)} has no room to grow`), node);
};

const waiting: Rule<Volume> = (volume, inquiry) => {
  const why = volume.row.refusal ?? volume.row.delay;
  const name = volumeName(inquiry, volume.id);
  return why === undefined
    ? why
    : fault(link(`volume/${volume.id}`, `volume ${name} waits: ${why}`, volume), `aether volume show ${name}`);
};

export const lackingCopy: Rule<Volume> = (volume, inquiry) => {
  const { id, row } = volume;
  const name = volumeName(inquiry, id);
  const holders = [row.replica ?? [], row.drbd?.copies ?? []].flat().filter(({ node }) => node !== row.node);
  for (const { node } of holders) {
    const absence = explainNode(node, inquiry, absenceRules);
    if (absence !== undefined)
      return because(link(`volume/${id}`, `the copy of volume ${name} on ${node} falls behind`), absence);
  }
  const lack = wantsStandby(inquiry.world, id) ? explainMissingStandby(inquiry.world, volume) : null;
  if (lack !== null)
    return fault(link(`volume/${id}`, `database ${name} is not protected: ${lack.why}`, volume), lack.next.command);
  if (row.fault === null) return undefined;
  return fault(link(`volume/${id}`, `volume ${name} is not copied: ${row.fault}`, volume), `aether volume show ${name}`);
};

/** The newest job of some kind, such as a backup, has failed. */
export const failedJob: Rule<Volume> = ({ id }, inquiry) => {
  const ended = jobsOf(inquiry.world, id).filter(({ row }) => row.state === "failed" || row.state === "succeeded");
  const newestOfKinds = new Map(ended.map((job) => [job.row.task.kind, job]));
  const failed = [...newestOfKinds.values()].findLast(({ row }) => row.state === "failed");
  if (failed === undefined) return undefined;
  const name = volumeName(inquiry, id);
  const text = `the last ${failed.row.task.kind} of volume ${name} has failed: ${failed.row.outcome.fault}`;
  const retryCommands: Readonly<Record<string, string>> = {
    backup: backupCommandOf(inquiry.world, id),
    verify: `aether volume backup verify ${name}`,
    snapshot: `aether volume snapshot create ${name}`,
  };
  const retry = retryCommands[failed.row.task.kind];
  return {
    ...fault(link(`volume-job/${failed.id}`, text, failed), retry && `mend that cause first, then: ${retry}`),
    gravity: "mild",
  };
};

/** A job waits for its store, or for a lock in its repository. */
export const blockedJob: Rule<Volume> = ({ id }, inquiry) => {
  const name = volumeName(inquiry, id);
  for (const job of inquiry.world.by(volumeJobs, "volume", id)) {
    const { task, order, report } = job.row;
    const step = report?.progress.step ?? "";
    if (!isStoreStep(step) && parseLockHost(step) === undefined) continue;
    const text = `the ${task.kind} of volume ${name} in ${order?.policy.repository?.location} is ${step}`;
    return { ...fault(link(`volume-job/${job.id}`, text, job)), gravity: "mild" };
  }
  return undefined;
};

export const volumeRules: readonly Rule<Volume>[] = [
  deleted,
  (volume, inquiry) => lostVolume(volume, inquiry) ?? absentNode(volume, inquiry),
  fullVolume,
  fullNode,
  waiting,
  lackingCopy,
  blockedJob,
  failedJob,
];
