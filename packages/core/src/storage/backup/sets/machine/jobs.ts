/** What differs for a job on all disks of a virtual machine: when it fails, and what its commit and its end record. */
import { isSameJson } from "../../../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../../../kernel/event.ts";
import type { World } from "../../../../kernel/world.ts";
import { noReservation, plus } from "../../../../workloads/bid/protocol.ts";
import { sumAccount } from "../../../../workloads/capacity/ledger.ts";
import { quotaExcess } from "../../../../workloads/capacity/tenant-quota.ts";
import { asRunning } from "../../../../workloads/placement/instances.ts";
import { specFaults } from "../../../../workloads/spec/rules.ts";
import type { Template, WorkloadSpec } from "../../../../workloads/spec/spec.ts";
import { isReader, isShared, storageOf, volumeIdOf } from "../../../../workloads/spec/storage.ts";
import { WorkloadDeclared, WorkloadPurgeOrdered } from "../../../../workloads/workload/events.ts";
import { workloads } from "../../../../workloads/workload/state.ts";
import type { Terms } from "../../../job/events.ts";
import type { Outcome, VmTask } from "../../../job/shapes.ts";
import { parentOf, type VolumeJobRow } from "../../../job/state.ts";
import * as events from "../../../vm-snapshot/events.ts";
import { snapshotNameOf, vmSnapshots, type VmSnapshot } from "../../../vm-snapshot/state.ts";
import { volumes, writerOf } from "../../../volume/state.ts";
import { VolumeSnapshotsListed } from "../../events.ts";
import { declarationOf, listSnapshots } from "../../target.ts";

export type VmJob = VolumeJobRow & { readonly vm: VmTask };

export const isVmJob = (row: VolumeJobRow): row is VmJob => row.vm !== undefined;

const nameOf = ({ task }: VmJob): string => ("name" in task ? (task.name ?? "") : "");
const snapshotIdOf = (job: VmJob): string => `${job.vm.instance}.${nameOf(job)}`;

/** The disks that still have the snapshot. A volume loses its snapshots when it is removed, or gets another primary. */
export const disksWith = (world: World, { id, row }: VmSnapshot): readonly string[] =>
  row.disks.filter((disk) =>
    listSnapshots(world, disk).some(({ name, at }) => name === snapshotNameOf(id) && at === row.takenAt),
  );

/** Why the snapshot can be neither reverted to nor cloned, or null. */
export function explainUnusable(world: World, snapshot: VmSnapshot): string | null {
  const kept = disksWith(world, snapshot);
  const workload = snapshot.id.split(".", 1).join();
  for (const disk of snapshot.row.disks) {
    const volume = world.get(volumes, disk);
    if (volume === undefined || !kept.includes(disk)) return `${disk} no longer has it`;
    if (writerOf(volume) !== workload) return `${disk} belongs to another workload now`;
  }
  return null;
}

/** The snapshot's template, with each volume's present size and storage: a volume cannot shrink, and may have moved. */
export function templateOfSnapshot(world: World, { id, row: { template } }: VmSnapshot): Template {
  const [workload = "", slot = ""] = id.split(".");
  const present = template.volumes.map((entry) => {
    const row = isReader(entry) ? undefined : world.get(volumes, volumeIdOf(workload, slot, entry))?.row;
    const { location: _location, options: _options, ...rest } = entry;
    return row === undefined ? entry : { ...rest, ...storageOf(row), sizeBytes: Math.max(entry.sizeBytes, row.sizeBytes) };
  });
  return { ...template, volumes: present };
}

export const diskTermsOf = (world: World, disks: readonly string[]): NonNullable<Terms["disks"]> =>
  disks.flatMap((volume) => {
    // A restore makes the volumes that are only declared.
    const row = world.get(volumes, volume)?.row ?? declarationOf(world, volume);
    return row === undefined ? [] : { volume, ...storageOf(row), sizeBytes: row.sizeBytes };
  });

/** Why the tenant may not have a copy of these disks, or null. */
export function cloneExcess(world: World, tenant: string | null, disks: readonly string[]): string | null {
  if (tenant === null) return null;
  const { reserved, instances } = sumAccount(world, "tenant", tenant);
  const diskBytes = diskTermsOf(world, disks).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const excess = quotaExcess(world, tenant, { reserved: plus(reserved, { ...noReservation, diskBytes }), instances });
  return excess && `with the clone's disks, ${excess.detail}`;
}

/** Why the job cannot go on, before its commit point. */
export function vmJobFault(world: World, job: VmJob): string | null {
  const { task, vm, tenant } = job;
  const home = world.get(volumes, job.volume)?.row.node;
  for (const disk of vm.disks) {
    const row = world.get(volumes, disk)?.row;
    if (row?.wanted !== "kept") return `${disk} is removed`;
    if (row.node !== home && !isShared(row.driver)) return `${disk} is on ${row.node}, apart from the machine's other disks`;
  }
  if (task.kind === "remove-snapshot") return null;
  const workload = findSubject(world, job);
  if (workload === undefined) return `${vm.clone?.workload ?? "its workload"} was changed or purged meanwhile`;
  if (task.kind === "snapshot") return world.countBy(vmSnapshots, "reverting", vm.instance) > 0 ? "a revert was cut short" : null;
  const snapshot = world.get(vmSnapshots, snapshotIdOf(job));
  const unusable = snapshot === undefined ? "it is removed" : explainUnusable(world, snapshot);
  if (unusable !== null) return `snapshot ${nameOf(job)} cannot be used: ${unusable}`;
  if (vm.clone !== undefined) return cloneExcess(world, tenant, vm.disks);
  const spec = revertedSpec(world, job);
  return (spec && specFaults(spec)[0]?.message) ?? null;
}

/** The workload whose definition the job rests on, unless that has changed since the request. For a clone it is the new one. */
function findSubject(world: World, { vm, requested }: VmJob) {
  const workload = world.get(workloads, vm.clone?.workload ?? parentOf(vm.instance));
  if (workload === undefined || workload.row.wanted === "purged" || workload.row.created > requested.index) return undefined;
  return workload.row.revision === (vm.clone === undefined ? vm.revision : 1) ? workload : undefined;
}

/** Undefined if the revert leaves the spec as it is. */
function revertedSpec(world: World, job: VmJob): WorkloadSpec | undefined {
  const spec = findSubject(world, job)?.row.spec;
  const snapshot = world.get(vmSnapshots, snapshotIdOf(job));
  if (spec === undefined || snapshot === undefined || job.vm.keepsDefinition === true) return undefined;
  const template = templateOfSnapshot(world, snapshot);
  return isSameJson(template, spec.template) ? undefined : { ...spec, template };
}

/** They go into the entry that orders the swap. */
export function vmCommitEvents(world: World, job: VmJob): readonly DomainEvent[] {
  if (job.task.kind !== "rollback") return [];
  const spec = revertedSpec(world, job);
  return [
    events.VmRevertBegun.of(snapshotIdOf(job), {}),
    ...(spec === undefined ? [] : [WorkloadDeclared.of(parentOf(job.vm.instance), { spec })]),
  ];
}

/** They go into the entry that ends the job, whoever ends it. */
export function vmEndEvents(world: World, job: VmJob, outcome: Outcome, hasSucceeded: boolean): readonly DomainEvent[] {
  switch (job.task.kind) {
    case "snapshot":
      return takenEvents(world, job, outcome);
    case "remove-snapshot":
      if (!hasSucceeded || world.get(vmSnapshots, snapshotIdOf(job)) === undefined) return [];
      return [...listingEvents(world, job), events.VmSnapshotForgotten.of(snapshotIdOf(job), {})];
    case "rollback":
      return hasSucceeded
        ? world.by(vmSnapshots, "reverting", job.vm.instance).map(({ id }) => events.VmRevertEnded.of(id, {}))
        : [];
    default: {
      // A clone without its disks would boot from the image. One that has volumes is left to a person: after a recovery they may hold its work.
      const clone = hasSucceeded ? undefined : findSubject(world, job);
      return clone === undefined || world.countBy(volumes, "workload", clone.id) > 0
        ? []
        : [WorkloadPurgeOrdered.of(clone.id, {})];
    }
  }
}

/** A snapshot can be made although its job fails, as when the `after` hook does. */
function takenEvents(world: World, job: VmJob, { snapshot, capture }: Outcome): readonly DomainEvent[] {
  const subject = findSubject(world, job);
  const template = subject && asRunning(world, subject, job.vm.instance.slice(subject.id.length + 1)).row.spec.template;
  const takenAt = job.startedAt ?? 0;
  if (snapshot === undefined || capture === undefined) return [];
  const listed = listingEvents(world, job, {
    name: nameOf(job),
    at: takenAt,
    consistency: snapshot.consistency,
    scheduled: false,
  });
  if (template === undefined) return listed;
  return [
    ...listed,
    events.VmSnapshotTaken.of(snapshotIdOf(job), {
      takenAt,
      tenant: job.tenant,
      disks: job.vm.disks,
      template,
      capture,
      ...(job.vm.isTemplate && { isTemplate: true }),
    }),
  ];
}

/** Takes the job's snapshot out of each disk's catalog, or puts it in. */
const listingEvents = (world: World, job: VmJob, ...added: ReturnType<typeof listSnapshots>): readonly DomainEvent[] =>
  (job.order?.disks ?? []).map(({ volume, driver }) =>
    VolumeSnapshotsListed.of(volume, {
      node: isShared(driver) ? null : job.node,
      snapshots: [...listSnapshots(world, volume).filter(({ name }) => name !== nameOf(job)), ...added],
    }),
  );
