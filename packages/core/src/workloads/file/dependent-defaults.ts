/**
 * The defaults of a workload file that depend on other keys. A key that the file has written always wins. Constant defaults stand in the
 * key table (../spec/keys).
 *
 * The kind, the type and `singleton` are settled first, because the other defaults follow from them.
 */
import { storeKeys } from "../spec/keys/convert.ts";
import { machineKeys, machineSections } from "../spec/keys/machine.ts";
import { isPortable, leasedStopGraceMs } from "../spec/lease.ts";
import type { Template } from "../spec/spec.ts";
import { sections, type WorkloadFile } from "./schema.ts";
import { copyIntervalFor } from "../spec/failover.ts";
import { isReader, isShared } from "../spec/storage.ts";
import { isMirrored } from "../spec/drivers.ts";

/** A key that is undefined here counts as left out. */
type FilledFile = { readonly [Name in keyof WorkloadFile]?: unknown };
type Port = NonNullable<WorkloadFile["ports"]>[number];
type Volume = NonNullable<WorkloadFile["volumes"]>[number];
type Check = NonNullable<WorkloadFile["health"]>;

const MiB = 2 ** 20;
const programDefaults = { cpuMillis: 500, memoryBytes: 256 * MiB, checkGraceMs: 30_000, stopGraceMs: 10_000 };
const defaultsByKind = {
  process: programDefaults,
  container: programDefaults,
  vm: { cpuMillis: 1_000, memoryBytes: 512 * MiB, checkGraceMs: 300_000, stopGraceMs: 30_000 },
};

export function withDependentDefaults(file: WorkloadFile): FilledFile {
  const kind = inferKind(file);
  const type = inferType(file);
  const volumes = file.volumes?.map((volume) => withReplicationDefaults(withFailoverDefaults(volume, file.failover)));
  // An instance whose volume is shared, replicated or on DRBD can go on at another node, so it is a singleton by default.
  const singleton = file.singleton ?? volumes?.some(isPortableEntry) ?? false;
  const needsLease = singleton && file.stay !== true && file.when_cut_off !== "run";
  const usual = defaultsByKind[kind];
  const ports = file.ports?.map((port) => ({ ...port, name: port.name ?? port.protocol ?? "http" }));
  const defaults: FilledFile = {
    kind,
    type,
    singleton,
    volumes,
    ports,
    cpu: file.cpu ?? usual.cpuMillis,
    memory: file.memory ?? usual.memoryBytes,
    devices: file.devices?.map((device) => ({ ...device, path: device.path ?? device.source ?? "" })),
    health: file.health && withCheckDefaults(file.health, ports, usual.checkGraceMs),
    readiness: file.readiness && withCheckDefaults(file.readiness, ports, usual.checkGraceMs),
    restart: withRestartDefaults(file.restart, type === "job"),
    stop: { ...file.stop, grace: file.stop?.grace ?? (needsLease ? leasedStopGraceMs : usual.stopGraceMs) },
    constraints: withFailureDomain(file),
  };
  const ofMachine = hasMachineSettings(file) ? machineDefaults(file) : undefined;
  return Object.assign({}, file, defaults, spreadKeys(file), ofMachine);
}

const inferType = (file: WorkloadFile) => file.type ?? (file.schedule === undefined ? "service" : "job");

/** Each run of a job begins from its image, unless its file says otherwise. */
export const wantsKeptRootDisk = (file: WorkloadFile): boolean =>
  file.root_disk === undefined ? inferType(file) !== "job" : file.root_disk === "kept";

export const machineStopGraceMs = defaultsByKind.vm.stopGraceMs;

/** Whether the file alone gives a machine the short grace of a singleton, as it was released. machine-disks.ts gives a new one more. */
export function hasShortMachineGrace(file: WorkloadFile): boolean {
  if (inferKind(file) !== "vm" || file.stop?.grace !== undefined) return false;
  const { stop } = withDependentDefaults(file) as Required<WorkloadFile>;
  return stop.grace === leasedStopGraceMs;
}

/** Without `kind`, any key of a machine makes a vm, even beside `image`. Otherwise `image` or `[build]` makes a container. */
export function inferKind(file: WorkloadFile): Template["kind"] {
  if (file.kind !== undefined) return file.kind;
  if (machineKeyIn(file) !== undefined) return "vm";
  return (file.image ?? file.build) === undefined ? "process" : "container";
}

const machineKeyNames = [...Object.keys(machineKeys), ...Object.keys(machineSections)];

/** The first key or section of the file that only a machine has, such as `engine`, `on_drain`, `[cloud_init]` or `[network]`. */
export const machineKeyIn = (file: WorkloadFile): string | undefined => machineKeyNames.find((key) => key in file);

/** A process or container with a machine's key gets those settings too, so that the rules can refuse them. */
export const hasMachineSettings = (file: WorkloadFile): boolean => file.kind === "vm" || machineKeyIn(file) !== undefined;

function machineDefaults(file: WorkloadFile): FilledFile {
  return {
    engine: file.engine ?? "qemu",
    machine: file.machine ?? "q35",
    balloon: file.balloon ?? false,
    firmware: file.firmware ?? (file.secure_boot === true ? "uefi" : "bios"),
    display: file.display ?? file.cdrom !== undefined,
  };
}

/** A volume that cannot have a replica gets none, so that the rule of `failover` is the one to refuse it. */
function withFailoverDefaults(volume: Volume, failoverMs: number | undefined): Volume {
  if (failoverMs === undefined) return volume;
  const entry = toEntry(volume);
  if (isReader(entry) || isShared(entry.driver) || isMirrored(entry.driver) || entry.volume !== undefined) return volume;
  const everyMs = volume.replicate_every ?? copyIntervalFor(failoverMs);
  return { ...volume, replicate_every: everyMs, max_loss: volume.max_loss ?? failoverMs };
}

/** Any one of the three keys turns replication on. */
function withReplicationDefaults(volume: Volume): Volume {
  if ((volume.replicate_every ?? volume.max_loss ?? volume.max_pause) === undefined) return volume;
  return { ...volume, replicate_every: volume.replicate_every ?? 300_000, max_pause: volume.max_pause ?? 5_000 };
}

/** A volume that the workload only reads from another workload is never portable. */
const isPortableEntry = (volume: Volume): boolean => isPortable(toEntry(volume));

const toEntry = (volume: Volume) => storeKeys(sections.volumes.keys, volume) as Template["volumes"][number];

function withCheckDefaults(check: Check, ports: readonly Port[] | undefined, graceMs: number) {
  const type = check.type ?? inferCheckType(check);
  const firstTcpPort = type === "exec" ? undefined : ports?.find(({ protocol }) => protocol !== "udp");
  return {
    ...check,
    type,
    port: check.port ?? firstTcpPort?.name,
    path: check.path ?? (type === "http" ? "/" : undefined),
    grace: check.grace ?? graceMs,
  };
}

function inferCheckType({ command, path, headers }: Check): NonNullable<Check["type"]> {
  if (command !== undefined) return "exec";
  return (path ?? headers) === undefined ? "tcp" : "http";
}

/** A service or daemon always restarts, without a cap. A job restarts only if its file asks for that, by `when` or by `attempts`. */
function withRestartDefaults(restart: WorkloadFile["restart"] = {}, isJob: boolean) {
  const whenOfJob = restart.attempts === undefined ? "never" : "on-failure";
  return {
    ...restart,
    when: restart.when ?? (isJob ? whenOfJob : "always"),
    attempts: restart.attempts ?? (isJob ? 3 : undefined),
    max_delay: restart.max_delay ?? Math.max(60_000, restart.delay ?? 0),
  };
}

/** The key `failure_domain` is stored as the label `failure-domain`, and wins over that label in `[constraints]`. */
function withFailureDomain({ constraints = {}, failure_domain: failureDomain }: WorkloadFile) {
  if (failureDomain === undefined) return constraints;
  return { ...constraints, labels: { ...constraints.labels, "failure-domain": failureDomain } };
}

/** `spread_strict = true` alone spreads by node. Without anything to spread by, neither key is stored. */
function spreadKeys({ spread, spread_strict: isStrict = false }: WorkloadFile): FilledFile {
  if (spread === undefined && !isStrict) return { spread_strict: undefined };
  // The key failure_domain stands for the label failure-domain, and so does this value.
  const label = spread === "failure_domain" ? "failure-domain" : spread;
  return { spread: label ?? "node", spread_strict: isStrict };
}
