/** Refuses a spec that could never work with the volumes that exist. storage/claim/volume-claims.ts has the terms and the later checks. */
import { reject, type Rejection } from "../../kernel/command.ts";
import { exactSizeText } from "../../kernel/text/parse-amount.ts";
import type { World } from "../../kernel/world.ts";
import { whyNoDisks } from "../placement/disks.ts";
import { asMigrated, volumes, type Volume } from "../../storage/volume/state.ts";
import { isReader, isShared, slotOf, volumeIdOf } from "../spec/storage.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import { whyNotDrbd, whyNotShared } from "../spec/volume-rules.ts";
import { workloads } from "./state.ts";
import { mountingWorkloads } from "../placement/volume-users.ts";
import { isRemoved } from "./transitions.ts";
import { isMirrored, isOnCloudDisk } from "../spec/drivers.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import { canBeLimited, findReportedBytes } from "../capacity/volume-limit.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { isCloud } from "../../kernel/grammar.ts";
import { nameOfVolume } from "../names/resolve.ts";

export type Entry = Template["volumes"][number];

/** Why the spec cannot be declared, or null. */
export function volumesRefusal(world: World, workload: string, spec: WorkloadSpec): Rejection | null {
  const attachmentConflict = attachmentRefusal(world, workload, spec);
  if (attachmentConflict !== null) return attachmentConflict;
  const unsized = spec.template.volumes.find((entry) => entry.sizeBytes === 0 && !isReader(entry));
  if (spec.tenant !== undefined && unsized !== undefined)
    return reject(
      "invalid",
      `the volume ${unsized.name} needs a size, for the quota of tenant ${spec.tenant}`,
      'add size = "5GiB"',
    );
  const diskRefusal = spec.template.volumes.some(({ driver }) => isOnCloudDisk(driver)) ? noCloudRefusal(world) : null;
  if (diskRefusal !== null) return diskRefusal;
  // The workload's own name is checked also without volumes, since another tenant may have a volume of that name.
  const names = new Set([workload, ...spec.template.volumes.map((entry) => claimedName(workload, entry))]);
  for (const name of names) {
    const refusal = nameRefusal(world, workload, spec, name);
    if (refusal !== null) return refusal;
  }
  return null;
}

/** Why this cluster cannot have a cloud disk, or null. */
export function noCloudRefusal(world: World): Rejection | null {
  if (isCloud(theCluster(world)?.row.provider ?? "local")) return null;
  return reject("invalid", "the driver cloud needs a cluster at Hetzner, AWS, Google Cloud or Azure", "leave the driver out");
}

/** A standalone volume that is attached to one of the workload's machines must be detached before the spec names it, or cannot take it. */
function attachmentRefusal(world: World, workload: string, spec: WorkloadSpec): Rejection | null {
  for (const { id, row } of world.by(volumes, "user", workload)) {
    if (row.attachedTo === undefined) continue;
    const isNamedBySpec = spec.template.volumes.some(({ volume }) => volume === id);
    // `whyNoDisks` refuses, among others, a spec that is no service, or no virtual machine under QEMU.
    const why = isNamedBySpec ? "names it too" : whyNoDisks(spec, row.driver);
    if (why === null) continue;
    const name = nameOfVolume(world, id);
    return reject(
      "conflict",
      `${name} is attached to ${row.attachedTo}, and the new spec ${why}`,
      `first: aether volume detach ${name}`,
    );
  }
  return null;
}

/** The part of the volume's id before the first dot. `from` is NAME or NAME.SLOT. */
const claimedName = (workload: string, entry: Entry): string => volumeIdOf(workload, "0", entry).split(".", 1).join();

/** The workload and all volumes of one name have one tenant. Each of these volumes that the spec has an entry for must fit that entry. */
function nameRefusal(world: World, workload: string, spec: WorkloadSpec, name: string): Rejection | null {
  const namesake = world.get(workloads, name)?.row.spec;
  const namedVolumes = world.by(volumes, "name", name);
  const hasForeignWorkload = namesake !== undefined && namesake.tenant !== spec.tenant;
  const hasForeignVolume = namedVolumes.some(({ row }) => row.tenant !== (spec.tenant ?? null));
  if (hasForeignWorkload || hasForeignVolume) return reject("conflict", `the name ${name} is taken`, "choose another");
  for (const volume of namedVolumes) {
    const entry = spec.template.volumes.find((each) => volumeIdOf(workload, slotOf(volume.id), each) === volume.id);
    if (entry === undefined) continue;
    const refusal =
      ownershipRefusal(world, workload, volume, entry) ??
      storageRefusal(world, volume, entry) ??
      sizeRefusal(world, volume, entry) ??
      limitRefusal(world, volume, entry, spec) ??
      migratedRefusal(world, volume, entry, spec);
    if (refusal !== null) return refusal;
  }
  return null;
}

/** While services mount an application's volume, only the service that has handed it over can name it as its own, as after a rollback. */
function ownershipRefusal(world: World, workload: string, volume: Volume, entry: Entry): Rejection | null {
  if (volume.row.shortName === undefined || entry.ofApplication !== undefined || isReader(entry)) return null;
  const users = mountingWorkloads(world, volume.id).filter(({ row }) => !isRemoved(row.wanted));
  if (users.length === 0 || users.some(({ id }) => id === workload)) return null;
  const message = `${volume.id} is the volume ${nameOfVolume(world, volume.id)} now`;
  return reject("conflict", message, "declare it in [[volumes]] at the top of that blueprint, or choose another name");
}

function storageRefusal(world: World, volume: Volume, entry: Entry): Rejection | null {
  const mismatch = storageMismatch(world, volume, entry);
  if (mismatch === null) return null;
  if (isReader(entry)) return reject("conflict", mismatch, "name the same driver and location");
  const locationFlag = entry.location === undefined ? "" : ` --location ${entry.location}`;
  return reject(
    "conflict",
    mismatch,
    `first: aether volume migrate ${nameOfVolume(world, volume.id)} --driver ${entry.driver}${locationFlag}`,
  );
}

/** A writer may let the volume grow, and never shrink. The size in a reader's entry is ignored, and an entry without one changes nothing. */
function sizeRefusal(world: World, { id, row }: Volume, entry: Entry): Rejection | null {
  if (isReader(entry) || entry.sizeBytes === 0 || entry.sizeBytes === row.sizeBytes) return null;
  const volumeName = nameOfVolume(world, id);
  if (entry.sizeBytes < row.sizeBytes) {
    const hint = `keep size = "${exactSizeText(row.sizeBytes)}", and keep its name: a volume of another name starts empty`;
    return reject("conflict", `volume ${volumeName} exists, and cannot shrink`, hint);
  }
  if (row.drbd !== undefined)
    return reject(
      "conflict",
      `volume ${volumeName} grows only while it has one copy`,
      `first: aether volume remove ${volumeName} --copy NODE`,
    );
  return null;
}

/** A raised size becomes a limit, which must not be reached at once. */
function limitRefusal(world: World, volume: Volume, entry: Entry, { template }: WorkloadSpec): Rejection | null {
  if (isReader(entry) || entry.sizeBytes <= volume.row.sizeBytes) return null;
  const usedBytes = findReportedBytes(world, volume.row.node, volume.id) ?? 0;
  if (usedBytes < entry.sizeBytes || !canBeLimited(world, template.kind, asMigrated(entry, volume.row))) return null;
  const volumeName = nameOfVolume(world, volume.id);
  const message = `volume ${volumeName} holds ${bytesText(usedBytes)}, and a size of ${bytesText(entry.sizeBytes)} would be its limit`;
  return reject("conflict", message, "write a larger size");
}

/** The rules of specs have seen only the storage that the entry names. A writer's spec must also suit the storage that the volume has now. */
function migratedRefusal(world: World, { id, row }: Volume, entry: Entry, spec: WorkloadSpec): Rejection | null {
  const namesFormerStorage = asMigrated(entry, row) !== entry;
  if (!namesFormerStorage || isReader(entry)) return null;
  const name = nameOfVolume(world, id);
  if (isOnCloudDisk(row.driver) && (entry.replication ?? entry.isLocal) !== undefined) {
    const key = entry.isLocal === true ? "local = true" : "replication or failover";
    const message = `${name} is on a cloud disk, and ${key} needs it on its machine's own`;
    return reject("conflict", message, `first: aether volume migrate ${name} --driver folder`);
  }
  const why = whyUnsuitedTo(row.driver, entry, spec);
  if (why === null) return null;
  return reject("conflict", `${name} has migrated to ${row.driver}: ${why}`, `write driver = "${row.driver}"`);
}

/** DRBD and shared storage both need a singleton that can move, so no daemon and no `stay`. */
function whyUnsuitedTo(driver: string, entry: Entry, spec: WorkloadSpec): string | null {
  if (isMirrored(driver)) return whyNotDrbd(spec, entry);
  if (entry.replication !== undefined) return "a replica needs its driver in the file";
  return isShared(driver) ? whyNotShared(spec) : null;
}

/** How the entry's driver or location differs from the volume's, or null. Mount options may differ. */
export function storageMismatch(world: World, { id, row }: Volume, entry: Entry): string | null {
  const { driver, location } = asMigrated(entry, row);
  if (row.driver === driver && row.location === location) return null;
  const name = nameOfVolume(world, id);
  if (row.driver !== driver) return `${name} has the driver ${row.driver}, and the spec names another`;
  const presentLocation = row.location === undefined ? "no location" : `the location ${row.location}`;
  return `${name} has ${presentLocation}, which cannot change in the file`;
}
