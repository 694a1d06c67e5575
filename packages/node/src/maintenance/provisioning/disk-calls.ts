/** Makes the calls to the vendor that the rows of cloud disks wait for (docs/internals/storage.md). No call decides anything. */
import type { Disks } from "@aether/cloud/internal/contract/disks";
import { diskLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import type { CloudError, Compute, InstanceId } from "@aether/cloud/internal/contract/provider";
import type { World } from "@aether/core/internal/kernel/world";
import { RecordCloudDisk, RecordCloudDiskFault, type CallOutcome } from "@aether/core/internal/storage/cloud-disk/commands";
import { findDiskCall, type DiskCall } from "@aether/core/internal/storage/cloud-disk/review";
import { cloudDisks, type CloudDisk } from "@aether/core/internal/storage/cloud-disk/state";
import { as, forEach, gen, map, type Effect } from "effect/Effect";
import { createHash } from "node:crypto";
import { ask } from "../../cluster/provider/ask.ts";
import { later, nothing, withReceipts, type Outcome } from "./calls.ts";
import type { PeriodicTask } from "./executor.ts";

export interface DiskCallParts {
  readonly cluster: { readonly id: string; readonly name: string };
  readonly world: World;
  readonly disks: Disks;
  readonly compute: Pick<Compute, "get">;
  /** Cluster time. */
  readonly now: () => number;
}

/** Reads lag, so a disk counts as gone only if it stays away for this long. */
const absentMs = 60_000;

/** One for each leadership. Each disk is a task of its own, so its calls never overlap, and it has its own back-off. */
export class DiskCalls {
  readonly #parts: DiskCallParts;
  readonly #leadingSince: number;
  /** Vendors lock a machine during a change, so each gets one call at a time. */
  readonly #busyMachines = new Set<string>();
  /** By disk: when its last detach ended without an answer. */
  readonly #unansweredAt = new Map<string, number>();
  /** By disk: since when the vendor has not shown it. */
  readonly #absentSince = new Map<string, number>();

  constructor(parts: DiskCallParts) {
    this.#parts = parts;
    this.#leadingSince = parts.now();
  }

  listTasks(): readonly PeriodicTask[] {
    const { world, now } = this.#parts;
    return world.by(cloudDisks, "is", "changing").flatMap(({ id, row }): PeriodicTask | readonly [] => {
      const call = findDiskCall(world, row);
      if (call === null) return [];
      const dueAt = this.#earliestAt(id, call);
      return {
        name: `cloud disk ${id}`,
        goal: () => JSON.stringify(call),
        nextAt: () => dueAt,
        due: () => (now() < dueAt || this.#isMachineBusy(call) ? null : (signal) => this.#callNow(id, signal)),
      };
    });
  }

  /**
   * A detach that names no machine takes the disk from whichever machine has it when the request arrives. So the receipt, which lets the next
   * attachment begin, waits until no earlier request can be on its way: neither an unanswered one of this leader, nor one of the last.
   */
  #earliestAt(id: string, call: DiskCall): number {
    if (call.call !== "detach") return 0;
    const ofLastLeader = call.since < this.#leadingSince ? this.#leadingSince : -Infinity;
    return Math.max(ofLastLeader, this.#unansweredAt.get(id) ?? -Infinity) + this.#parts.disks.lateDetachMs;
  }

  #isMachineBusy(call: DiskCall): boolean {
    return changesMachine(call) && this.#busyMachines.has(call.machine);
  }

  /** The call is looked up again, because the row may have changed while the task waited for its turn. */
  async #callNow(id: string, signal: AbortSignal): Promise<Outcome> {
    const { world, now } = this.#parts;
    const disk = world.get(cloudDisks, id);
    const call = disk === undefined ? null : findDiskCall(world, disk.row);
    if (disk === undefined || call === null || now() < this.#earliestAt(id, call) || this.#isMachineBusy(call)) return nothing;

    if (changesMachine(call)) this.#busyMachines.add(call.machine);
    try {
      const asked = await ask(this.#request(disk, call), signal);
      if (!asked.ok) return await this.#explain(id, call, asked.error, signal);
      this.#unansweredAt.delete(id);
      this.#absentSince.delete(id);
      return receipt(id, asked.value);
    } finally {
      if (changesMachine(call)) this.#busyMachines.delete(call.machine);
    }
  }

  #request(disk: CloudDisk, call: DiskCall): Effect<CallOutcome, CloudError> {
    const { disks, cluster } = this.#parts;
    switch (call.call) {
      case "make": {
        const name = `aether-${cluster.name.slice(0, 16)}-${cluster.id.slice(0, 8)}-${disk.id}`;
        const labels = diskLabels(cluster, disk.id, disk.row.owner);
        const making = disks.ensure({ name, labels, sizeGiB: disks.roundUp(call.sizeGiB), beside: call.machine as InstanceId });
        return map(making, ({ ref, zone, kind, sizeGiB }) => ({ is: "made", ref, zone, kind, sizeGiB, uuid: uuidOf(name) }));
      }
      case "attach":
        return map(disks.attach(call.ref, call.machine as InstanceId), (devices) => ({
          is: "attached",
          round: call.round,
          devices,
        }));
      case "detach":
        return as(disks.detach(call.ref, call.machine as InstanceId), { is: "detached", round: call.round });
      case "grow": {
        const sizeGiB = disks.roundUp(call.sizeGiB);
        return as(disks.grow(call.ref, sizeGiB), { is: "grown", sizeGiB });
      }
      case "delete":
        return gen(function* () {
          const selector = { [labelKeys.clusterId]: cluster.id, [labelKeys.disk]: disk.id };
          const refs = call.ref === null ? (yield* disks.list(selector)).map(({ ref }) => ref) : [call.ref];
          yield* forEach(refs, (ref) => disks.delete(ref));
          return { is: "absent" } as const;
        });
    }
  }

  /** Looks for the two causes that a repetition cannot mend. Any other failure is recorded, and the call is repeated. */
  async #explain(id: string, call: DiskCall, error: CloudError, signal: AbortSignal): Promise<Outcome> {
    const isUnanswered =
      error._tag === "Deadline" || error._tag === "Protocol" || (error._tag === "Transient" && error.maybeApplied);
    if (call.call === "detach" && isUnanswered) this.#unansweredAt.set(id, this.#parts.now());

    const fault = RecordCloudDiskFault.of(id, { fault: `${error.op}: ${error.message}` });
    const failed: Outcome = { ...later(null), receipts: [fault] };
    if (call.call !== "attach" || (error._tag !== "NotFound" && error._tag !== "Conflict")) return failed;

    const found = await ask(this.#parts.disks.get(call.ref), signal);
    if (!found.ok) {
      const isGone = found.error._tag === "NotFound" && (await this.#staysAbsent(id, call.machine, signal));
      return isGone ? receipt(id, { is: "absent" }) : failed;
    }
    this.#absentSince.delete(id);
    const { machine } = found.value;
    if (machine === null || machine === call.machine) return failed;
    return { ...failed, receipts: [fault, RecordCloudDisk.of(id, { outcome: { is: "elsewhere", round: call.round, machine } })] };
  }

  /** Credentials of another project find nothing either, so they must find the machine before the absence counts. */
  async #staysAbsent(id: string, machine: string, signal: AbortSignal): Promise<boolean> {
    const { compute, now } = this.#parts;
    const witness = await ask(compute.get(machine as InstanceId), signal);
    if (!witness.ok) return false;
    const since = this.#absentSince.getOrInsertComputed(id, () => now());
    return now() - since >= absentMs;
  }
}

const changesMachine = (call: DiskCall): call is Extract<DiskCall, { readonly round: number }> => "round" in call;

const receipt = (id: string, outcome: CallOutcome): Outcome => withReceipts(RecordCloudDisk.of(id, { outcome }));

/** It follows from the name, so a receipt that a recovery has lost comes back the same. */
const uuidOf = (name: string): string =>
  createHash("sha256")
    .update(name)
    .digest("hex")
    .replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, "$1-$2-$3-$4-$5");
