/**
 * What a machine's file leaves to the cluster that it is run in: the driver of its disks, and images whose files are gone. The file alone
 * still gives the spec that it always gave, so everything that pins a workload's file calls `fitToCluster` first.
 */
import type { WorkloadSpec } from "../spec/spec.ts";
import { firmwarePath } from "../spec/firmware.ts";
import { specFaults } from "../spec/rules.ts";
import { isDiskImage, type ParsedWorkload, type Source } from "./parse.ts";
import type { WorkloadFile } from "./schema.ts";
import { inferKind, toSpec } from "./to-spec.ts";

export interface ClusterFacts {
  readonly featureLevel: number;
  /** Of the workload with the file's name, if there is one. */
  readonly existing: WorkloadSpec | undefined;
}

/** Only then does the caller have to ask the cluster. */
export const hasMachineDisks = (file: WorkloadFile): boolean => inferKind(file) === "vm" && (file.volumes ?? []).length > 0;

export function fitToCluster(workload: ParsedWorkload, { featureLevel, existing }: ClusterFacts): ParsedWorkload {
  if (!hasMachineDisks(workload.file)) return workload;
  const file = featureLevel < 7 ? workload.file : withDiskDrivers(workload.file, existing);
  const known = workload.sources.flatMap((source) => {
    const image = existing && isDiskImage(file, source.key) ? findKnownImage(file, source, existing) : undefined;
    return image === undefined ? [] : [[source.key, image] as const];
  });
  return { ...workload, file, knownImages: Object.fromEntries(known) };
}

/**
 * A disk without a driver gets qcow2, whose snapshots take a moment on any file system. A disk that exists keeps its driver, and a machine
 * with other drivers gets no qcow2 disk unasked. An entry that names a place or another's volume may mean data that is there already.
 */
function withDiskDrivers(file: WorkloadFile, existing: WorkloadSpec | undefined): WorkloadFile {
  const present = existing?.template.volumes.filter(({ path }) => path !== firmwarePath) ?? [];
  const volumes = (file.volumes ?? []).map((entry) => {
    if ((entry.driver ?? entry.location ?? entry.from ?? entry.volume) !== undefined) return entry;
    const same = present.find(({ name }) => name === entry.name);
    const isQcow2 = same === undefined ? present.every(({ driver }) => driver === "qcow2") : same.driver === "qcow2";
    return isQcow2 ? { ...entry, driver: "qcow2" as const } : entry;
  });
  // Firecracker reads no qcow2, and the volume for UEFI's variables does not fit every machine.
  const fitted = { ...file, volumes };
  const isNew = present.length === 0;
  return isNew && countFaults(fitted) > countFaults(file) ? file : fitted;
}

const countFaults = (file: WorkloadFile): number => specFaults(toSpec(file, {})).length;

/** The workload's present image for this key, if the file means that one: by the name of its file, or by its digest. */
function findKnownImage(file: WorkloadFile, { key, text }: Source, { template }: WorkloadSpec) {
  const volume = file.volumes?.[Number(key.split(".")[1])];
  const image = key === "image" ? template.image : template.volumes.find(({ name }) => name === volume?.name)?.image;
  if (image === undefined || !("digest" in image)) return undefined;
  const digits = /^(?:sha256:)?([0-9a-f]{12,})$/.exec(text)?.[1];
  const isSame = digits === undefined ? text.split("/").at(-1) === image.name : image.digest.startsWith(`sha256:${digits}`);
  return isSame ? image : undefined;
}
