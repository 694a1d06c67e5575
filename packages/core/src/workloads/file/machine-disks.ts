/**
 * What a machine's file leaves to the cluster that it is run in: its root volume, the driver of its disks, the grace of a singleton, and
 * images whose files are gone.
 * The file alone still gives the spec that it always gave, so everything that pins a workload's file calls `fitToCluster` first.
 */
import { withoutUndefined } from "../../config/toml/defaults.ts";
import { levelSupports } from "../../kernel/features.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { artifactsOfInstances } from "../spec/artifacts.ts";
import { firmwarePath } from "../spec/firmware.ts";
import { leasedStopGraceMs } from "../spec/lease.ts";
import { specFaults } from "../spec/rules.ts";
import { hasShortMachineGrace, machineStopGraceMs, wantsKeptRootDisk, inferKind } from "./dependent-defaults.ts";
import { isDiskImage, type ParsedWorkload, type Source } from "./parse.ts";
import type { WorkloadFile } from "./schema.ts";
import { toSpec } from "./to-spec.ts";
import { hasScratchRoot } from "../spec/scratch-root.ts";
import { isShared } from "../spec/storage.ts";
import { isImage, isPlainFolder } from "../spec/drivers.ts";

export interface ClusterFacts {
  readonly featureLevel: number;
  /** Of the workload with the file's name, if there is one. */
  readonly existing: WorkloadSpec | undefined;
  readonly isRemoved?: boolean;
  /** The ids of its volumes that are known to have data. */
  readonly usedVolumes?: readonly string[];
}

/** Of a root disk without `disk`. The file takes space only as the guest writes. */
const rootDiskBytes = 10 * 2 ** 30;

const hasMachineDisks = (file: WorkloadFile): boolean => inferKind(file) === "vm" && (file.volumes ?? []).length > 0;

/** Only then does the caller have to ask the cluster. */
export const dependsOnCluster = (file: WorkloadFile): boolean => inferKind(file) === "vm";

const shortGraceWarning = 'the guest gets only 8s to shut down before its power is cut; for more, write grace = "3m" in [stop]';

export function fitToCluster(workload: ParsedWorkload, facts: ClusterFacts): ParsedWorkload {
  if (!dependsOnCluster(workload.file)) return workload;
  const { existing, usedVolumes = [] } = facts;
  const file = withMachineDefaults(workload.file, facts);
  const known = workload.sources.flatMap((source) => {
    const image = existing && isDiskImage(file, source.key) ? findKnownImage(file, source, existing) : undefined;
    return image === undefined ? [] : [[source.key, image] as const];
  });
  const knownImages = Object.fromEntries(known);
  const spec = toSpec(file, knownImages);
  const needed = artifactsOfInstances(workload.name, spec, spec.template, (id) => usedVolumes.includes(id));
  const unneededImages = known.flatMap(([, { digest }]) => (needed.some((each) => each.digest === digest) ? [] : digest));
  const fitted = { ...workload, file, knownImages, unneededImages, hasDefaultRootSize: hasDefaultRootSize(workload.file, file) };
  if (!hasShortMachineGrace(file)) return fitted;
  return { ...fitted, warnings: [...(workload.warnings ?? []), shortGraceWarning] };
}

/** The one rule for workload files, blueprints and Kubernetes. `mounted` are the volumes of the machine's application. */
export const withMachineDefaults = (file: WorkloadFile, facts: ClusterFacts, mounted: readonly string[] = []): WorkloadFile =>
  withUsualGrace(withKeptFirmware(withDiskDrivers(withRootVolume(file, facts), facts, mounted), facts), facts);

/**
 * A root disk is a volume unless the file calls it temporary, or is a job's. A machine that exists without that volume stays as it is, so
 * that its unchanged file restarts nothing. Its node keeps that disk too (../placement/own-files.ts).
 */
function withRootVolume(file: WorkloadFile, { featureLevel, existing }: ClusterFacts): WorkloadFile {
  const { disk = 0, volumes = [], ...rest } = file;
  const hasRootDisk = file.image !== undefined || (file.cdrom !== undefined && disk > 0);
  if (inferKind(file) !== "vm" || !hasRootDisk || hasRootVolume(file)) return file;
  if (!levelSupports(featureLevel, "keptRootDisks") || !wantsKeptRootDisk(file)) return file;
  const runsWithoutVolume = existing !== undefined && hasScratchRoot(existing.template) && existing.rootDisk === undefined;
  if (runsWithoutVolume && file.root_disk === undefined) return file;

  const present = existing?.template.volumes.find(({ path }) => path === "/");
  const name = present?.name ?? (volumes.some((entry) => entry.name === "root") ? "root-disk" : "root");
  const size = disk > 0 ? disk : (present?.sizeBytes ?? rootDiskBytes);
  return { ...rest, volumes: [...volumes, { name, path: "/", size, ...findPortableStorage(volumes) }] };
}

const hasRootVolume = ({ volumes = [] }: WorkloadFile): boolean => volumes.some(({ path }) => path === "/");

/** `fitted` is the file with its defaults. */
export const hasDefaultRootSize = (written: WorkloadFile, fitted: WorkloadFile): boolean =>
  (written.disk ?? 0) === 0 && !hasRootVolume(written) && hasRootVolume(fitted);

/** A machine whose disks are shared or replicated is meant to go on at another node, so its root disk must get there in the same way. */
function findPortableStorage(volumes: NonNullable<WorkloadFile["volumes"]>) {
  const shared = volumes.find(({ driver }) => driver !== undefined && isShared(driver));
  if (shared !== undefined && volumes.every(({ driver }) => driver === shared.driver))
    return withoutUndefined({ driver: shared.driver, location: shared.location, options: shared.options });
  const { replicate_every, max_loss, max_pause } = volumes[0] ?? {};
  return withoutUndefined({ replicate_every, max_loss, max_pause });
}

/** UEFI's variables and the TPM's state stay in their own volume when the root disk has migrated to a folder, and the file follows. */
function withKeptFirmware(file: WorkloadFile, { existing }: ClusterFacts): WorkloadFile {
  const present = existing?.template.volumes ?? [];
  const kept = present.find(({ path }) => path === firmwarePath);
  const { volumes = [] } = file;
  const root = volumes.find(({ path }) => path === "/");
  if (kept === undefined || root === undefined || !isPlainFolder(root.driver ?? "folder")) return file;
  const { vm } = toSpec(file, {}).template;
  const isSameRoot = present.some(({ name, path }) => path === "/" && name === root.name);
  if (!isSameRoot || (vm?.firmware ?? vm?.tpm) === undefined || volumes.some(({ path }) => path === firmwarePath)) return file;
  const likeRoot = withoutUndefined({ from: root.from, replicate_every: root.replicate_every, max_loss: root.max_loss });
  const firmware = { name: kept.name, path: firmwarePath, size: kept.sizeBytes, driver: "folder", ...likeRoot } as const;
  return { ...file, volumes: [...volumes, firmware] };
}

/** A machine that has the short grace keeps it, so that its unchanged file changes nothing. */
function withUsualGrace(file: WorkloadFile, { existing }: ClusterFacts): WorkloadFile {
  if (!hasShortMachineGrace(file) || existing?.template.stop.graceMs === leasedStopGraceMs) return file;
  return { ...file, stop: { ...file.stop, grace: machineStopGraceMs } };
}

/**
 * A disk without a driver gets qcow2, whose snapshots take a moment on any file system. A disk that exists keeps its driver, and a machine
 * with other drivers gets no qcow2 disk unasked. An entry that names another's volume means data that is there already, and so do
 * `mounted`.
 */
function withDiskDrivers(file: WorkloadFile, { existing }: ClusterFacts, mounted: readonly string[]): WorkloadFile {
  if (!hasMachineDisks(file)) return file;
  const present = existing?.template.volumes.filter(({ path, ofApplication }) => path !== firmwarePath && !ofApplication) ?? [];
  const volumes = (file.volumes ?? []).map((entry) => {
    if ((entry.driver ?? entry.from ?? entry.volume) !== undefined || mounted.includes(entry.name ?? "")) return entry;
    const same = present.find(({ name }) => name === entry.name);
    const isQcow2 = same === undefined ? present.every(({ driver }) => isImage(driver)) : isImage(same.driver);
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
