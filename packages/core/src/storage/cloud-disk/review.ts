/**
 * The next step of a cloud disk (docs/internals/storage.md). `reviewCloudDisk` writes the intents, and `findDiskCall` says which
 * call to the vendor an intent is waiting for.
 *
 * Invariants:
 * - A disk is detached only from a node that has unmounted it, was never told of it, has left with nothing running, or is proven off.
 *   A forced detach loses unflushed writes.
 * - An attachment begins only after the last one's detach has its receipt.
 * - A disk is deleted only if it never held data, or its node has seen that it holds no file.
 */
import { agents } from "../../cluster/agent/state.ts";
import { cloudInstances, isDeleted } from "../../cluster/cloud-instance/state.ts";
import { currentGeneration, isSettled } from "../../cluster/generation/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import * as events from "./events.ts";
import { sizeForUsage, sizeForVolumes } from "./size.ts";
import { answerOf, cloudDisks, reattachAt, type Attachment, type CloudDisk, type CloudDiskRow } from "./state.ts";
import { listSizesOnDisk } from "./users.ts";
import { findHost, incarnationOnMachine, isProvenOff, whyOutOfReach } from "./holders.ts";

export function reviewCloudDisk(world: World, id: string, now: number): readonly DomainEvent[] {
  const disk = world.get(cloudDisks, id);
  // After a recovery nothing is moved or deleted until all agents have reported.
  if (disk === undefined || !isSettled(world)) return [];
  const step = reviewDeletion(world, disk) ?? reviewAttachment(world, disk, now) ?? reviewSize(world, disk);
  return step === null ? [] : [step];
}

export const generationOf = (world: World): number => currentGeneration(world)?.generation ?? 1;

function reviewDeletion(world: World, { id, row }: CloudDisk): DomainEvent | null {
  if (row.state === "deleting" || listSizesOnDisk(world, id).length > 0) return null;
  if (row.state === "lost") return events.CloudDiskDeleted.of(id, {});
  const isEmpty = !row.isFormatted || (row.attachment !== null && answerOf(row.attachment)?.usage?.isEmpty === true);
  return isEmpty ? events.CloudDiskDeletionOrdered.of(id, {}) : null;
}

function reviewAttachment(world: World, { id, row }: CloudDisk, now: number): DomainEvent | null {
  const { attachment } = row;
  const generation = generationOf(world);
  if (attachment === null) {
    const host = row.made === null || row.state !== "kept" ? undefined : findHost(world, row.node);
    if (host === undefined || whyOutOfReach(world, row, host.node) !== null) return null;
    return events.CloudDiskAttachOrdered.of(id, { ...host, generation });
  }
  if (attachment.phase === "detaching") return null;

  const answer = answerOf(attachment)?.state;
  const detach = events.CloudDiskDetachOrdered.of(id, {});
  if (isMachineGone(world, attachment) || isVacated(world, attachment)) return detach;
  if (attachment.phase === "releasing") return answer === "released" || isProvenOff(world, attachment) ? detach : null;

  const isWanted = row.state === "kept" && row.node === attachment.node;
  if (attachment.phase === "attaching") return isWanted ? null : detach;
  const isDeviceOverdue = now >= (reattachAt(attachment) ?? Infinity);
  if (!isWanted || isDeviceOverdue) return events.CloudDiskReleaseOrdered.of(id, { generation });
  return answer === "formatted" && !row.isFormatted ? events.CloudDiskFormatted.of(id, { generation }) : null;
}

/** An agent that has left and said that nothing runs gives no receipt any more, and is never fenced. */
function isVacated(world: World, attachment: Attachment): boolean {
  const agent = world.get(agents, attachment.node)?.row;
  return agent?.vacated === true && agent.incarnation === incarnationOnMachine(world, attachment);
}

/** A node gets another machine only when its last one is deleted. */
function isMachineGone(world: World, { node, machine }: Attachment): boolean {
  const row = world.get(cloudInstances, node)?.row;
  return row !== undefined && (isDeleted(row) || (row.state !== "gone" && row.id !== machine));
}

function reviewSize(world: World, { id, row }: CloudDisk): DomainEvent | null {
  if (row.state !== "kept") return null;
  const usage = row.attachment === null ? undefined : answerOf(row.attachment)?.usage;
  const forUsage = row.made === null ? 0 : sizeForUsage(row.made.sizeGiB, usage);
  const sizeGiB = Math.max(sizeForVolumes(listSizesOnDisk(world, id)), forUsage);
  return sizeGiB > Math.max(row.sizeGiB, row.made?.sizeGiB ?? 0) ? events.CloudDiskGrowOrdered.of(id, { sizeGiB }) : null;
}

export type DiskCall =
  | { readonly call: "make"; readonly machine: string; readonly sizeGiB: number }
  | {
      readonly call: "attach" | "detach";
      readonly ref: string;
      readonly machine: string;
      readonly round: number;
      readonly since: number;
    }
  | { readonly call: "grow"; readonly ref: string; readonly sizeGiB: number }
  /** Without a `ref`, a call to make the disk may have succeeded without its receipt. */
  | { readonly call: "delete"; readonly ref: string | null };

export function findDiskCall(world: World, { made, attachment, state, node, sizeGiB }: CloudDiskRow): DiskCall | null {
  if (state === "lost") return null;
  if (state === "deleting" && attachment === null) return { call: "delete", ref: made?.ref ?? null };
  if (made === null) {
    const host = findHost(world, node);
    return host === undefined ? null : { call: "make", machine: host.machine, sizeGiB };
  }
  const { ref } = made;
  if (attachment?.phase === "attaching" || attachment?.phase === "detaching") {
    const { machine, round, since, phase } = attachment;
    return { call: phase === "attaching" ? "attach" : "detach", ref, machine, round: round.index, since };
  }
  // A growth can be refused for hours, so it must not stand before an attachment.
  const isInPlace = state === "kept" && attachment?.phase === "attached";
  return isInPlace && sizeGiB > made.sizeGiB ? { call: "grow", ref, sizeGiB } : null;
}
