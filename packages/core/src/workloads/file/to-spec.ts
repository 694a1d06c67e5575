/** From a decoded file to the stored spec: this is where defaults are filled in. */
import { unpacksByDefault } from "../spec/archives.ts";
import { normaliseSchedule } from "../spec/cron.ts";
import { firmwareVolumes } from "../spec/firmware.ts";
import { isPortable } from "../spec/lease.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import { buildBackupPolicy } from "./backup-section.ts";
import { machineKeys, type WorkloadFile } from "./schema.ts";

type Artifact = NonNullable<Template["artifact"]>;

/** What the file's paths, names and tags stand for. */
export interface Pinned {
  readonly artifact?: Artifact;
  readonly image?: NonNullable<Template["image"]>;
  readonly kernel?: Artifact;
  readonly initrd?: Artifact;
  readonly cdrom?: Artifact;
  readonly [ofVolume: `volumes.${number}.image`]: Artifact;
  readonly [ofAsset: `assets.${number}.source`]: Artifact;
}

const MiB = 2 ** 20;
const ofPrograms = { cpuMillis: 500, memoryBytes: 256 * MiB, startMs: 30_000, stopMs: 10_000 };
const defaults = {
  process: ofPrograms,
  container: ofPrograms,
  vm: { cpuMillis: 1_000, memoryBytes: 512 * MiB, startMs: 300_000, stopMs: 30_000 },
};

export const machineKeyIn = (file: WorkloadFile): string | undefined =>
  [...Object.keys(machineKeys), "cloud_init", "network"].find((key) => key in file);
export const inferKind = (file: WorkloadFile): Template["kind"] => {
  const withoutMachineKey = (file.image ?? file.build) === undefined ? "process" : "container";
  return file.kind ?? (machineKeyIn(file) === undefined ? withoutMachineKey : "vm");
};

export function toSpec(file: WorkloadFile, pinned: Pinned): WorkloadSpec {
  const { schedule: cron, spread_strict: strict = false, constraints = {} } = file;
  const type = file.type ?? (cron === undefined ? "service" : "job");
  // The key failure_domain stands for the label failure-domain, and so does this value.
  const by = file.spread?.replace(/^failure_domain$/, "failure-domain") ?? (strict ? "node" : undefined);
  const template = buildTemplate(file, pinned, type === "job");
  return {
    type,
    replicas: file.replicas ?? 1,
    ...(cron !== undefined && { schedule: normaliseSchedule(cron, file.time_zone) }),
    labels: file.labels ?? {},
    ...given({ tenant: file.tenant }),
    priority: file.priority ?? 50,
    constraints: {
      pool: file.pool ?? "default",
      classes: constraints.classes ?? [],
      nodes: constraints.nodes ?? [],
      labels: { ...constraints.labels, ...given({ "failure-domain": file.failure_domain }) },
      notLabels: constraints.not_labels ?? {},
    },
    ...(by !== undefined && { spread: { by, strict } }),
    maxUnavailable: file.max_unavailable ?? 1,
    // 1 is also the default, so the spec must note that the file has written it: only then do host rollouts keep to it.
    ...(type === "daemon" && file.max_unavailable === 1 && { limitsRollouts: true }),
    ...given({ onSecretChange: file.on_secret_change, onDrain: file.on_drain === "auto" ? undefined : file.on_drain }),
    template: (file.unpack ?? unpacksByDefault(template)) ? { ...template, unpack: true } : template,
    ...(file.backup && { backup: buildBackupPolicy(file.backup) }),
  };
}

/** A required key is missing only from a file with errors, whose other keys are still checked. */
function buildTemplate(file: WorkloadFile, pinned: Pinned, isJob: boolean): Template {
  const { restart = {}, stop = {}, stay = false, files = [], mounts = [] } = file;
  const volumes = (file.volumes ?? []).map((entry, at) => buildVolume(entry, pinned[`volumes.${at}.image`]));
  // An instance whose volume is shared or replicated can go on at another node, so it is a singleton by default.
  const singleton = file.singleton ?? volumes.some(isPortable);
  const kind = inferKind(file);
  const vm = kind === "vm" || machineKeyIn(file) !== undefined ? { vm: buildVm(file, pinned) } : {};
  const usual = defaults[kind];
  const jobRestart = restart.attempts === undefined ? "never" : "on-failure";
  const ports = (file.ports ?? []).map(({ protocol = "http", name = protocol, host, to, service, private: isPrivate }) => ({
    name,
    protocol,
    ...given({ host, to, service, private: isPrivate }),
  }));
  return {
    kind,
    command: file.command ?? [],
    ...(file.init && { init: { command: [], ...file.init } }),
    ...given({ references: file.references }),
    ...given({ artifact: pinned.artifact, image: pinned.image }),
    resources: {
      cpuMillis: file.cpu ?? usual.cpuMillis,
      memoryBytes: file.memory ?? usual.memoryBytes,
      diskBytes: file.disk ?? 0,
    },
    ports,
    environment: file.environment ?? {},
    files: files.map(({ path = "", content = "", mode = 0o644 }) => ({ path, content, mode })),
    volumes: [...volumes, ...firmwareVolumes({ ...vm, volumes })],
    mounts: mounts.map(({ source = "", path = "", read_only: readOnly = false }) => ({ source, path, readOnly })),
    ...(file.health && { health: buildCheck(file.health, ports, usual.startMs) }),
    ...(file.readiness && { readiness: buildCheck(file.readiness, ports, usual.startMs) }),
    restart: {
      when: restart.when ?? (isJob ? jobRestart : "always"),
      attempts: restart.attempts ?? (isJob ? 3 : null),
      delayMs: restart.delay ?? 1_000,
      delayMaxMs: restart.max_delay ?? Math.max(60_000, restart.delay ?? 0),
    },
    stop: {
      signal: stop.signal ?? "SIGTERM",
      // A singleton that needs its node's lease must have stopped before that counts as over, which leaves it 8 s.
      graceMs: stop.grace ?? (singleton && !stay && file.when_cut_off !== "run" ? 8_000 : usual.stopMs),
    },
    ...given({ timeoutMs: file.timeout }),
    singleton,
    ...(stay && { stay }),
    ...given({ whenCutOff: file.when_cut_off }),
    ...((file.uses ?? []).length > 0 && { uses: [...new Set(file.uses)] }),
    ...(file.wait_for && { waitFor: [...new Set(file.wait_for)] }),
    ...(Object.keys(file.host_aliases ?? {}).length > 0 && given({ hostAliases: file.host_aliases })),
    ...(file.dns === false && { dns: false }),
    ...(file.user !== undefined && { user: file.user }),
    ...vm,
    ...buildContainer(file, pinned),
  };
}

/** A default is not stored, so a file that spells it out needs no feature level 6. */
function buildContainer(file: WorkloadFile, pinned: Pinned): Pick<Template, "container"> {
  const filled = <T extends object>(some: T | undefined) => (Object.keys(some ?? {}).length > 0 ? some : undefined);
  const container = given({
    args: filled(file.args),
    workingDir: file.working_dir,
    readOnlyRoot: file.read_only_root === true ? (true as const) : undefined,
    capabilities: filled(file.capabilities),
    dropCapabilities: filled(file.drop_capabilities),
    sysctls: filled(file.sysctls),
    requireVolumes: file.require_volumes === true ? (true as const) : undefined,
    peerGroup: file.peer_group,
    peerNames: filled(file.peer_names),
    devices: filled(file.devices)?.map(({ source = "", path = source, read_only: readOnly = false }) => ({
      source,
      path,
      readOnly,
    })),
    tmpfs: filled(file.tmpfs)?.map(({ path = "", size }) => ({ path, ...given({ sizeBytes: size }) })),
    assets: filled(file.assets)?.map(({ source = "", path = "", mode = 0o644 }, at) => ({
      file: pinned[`assets.${at}.source`] ?? { digest: "", name: source },
      path,
      mode,
    })),
  });
  return given({ container: filled(container) });
}

function buildCheck(
  health: NonNullable<WorkloadFile["health"]>,
  ports: Template["ports"],
  graceMs: number,
): NonNullable<Template["health"]> {
  const { command, path, port, headers } = health;
  const networkType = (path ?? headers) === undefined ? "tcp" : "http";
  const type = health.type ?? (command === undefined ? networkType : "exec");
  const first = type === "exec" ? undefined : ports.find(({ protocol }) => protocol !== "udp");
  return {
    type,
    ...given({ command, port: port ?? first?.name, path: path ?? (type === "http" ? "/" : undefined), headers }),
    intervalMs: health.interval ?? 10_000,
    timeoutMs: health.timeout ?? 5_000,
    graceMs: health.grace ?? graceMs,
    failures: health.failures ?? 3,
  };
}

const buildVm = (file: WorkloadFile, { kernel, initrd, cdrom }: Pinned): NonNullable<Template["vm"]> => ({
  engine: file.engine ?? "qemu",
  machine: file.machine ?? "q35",
  balloon: file.balloon ?? false,
  ...given({ kernel, initrd, kernelArgs: file.kernel_args }),
  ...given({ userData: file.cloud_init?.user_data, networkConfig: file.cloud_init?.network_config }),
  ...(file.network && { network: { name: "", ...file.network } }),
  // A default is not stored, so a file that spells it out needs no feature level 6.
  ...((file.firmware ?? (file.secure_boot === true ? "uefi" : "bios")) === "uefi" && { firmware: "uefi" }),
  ...(file.secure_boot === true && { secureBoot: true }),
  ...(file.tpm === true && { tpm: true }),
  ...given({ tpmKey: file.tpm_key, cdrom }),
  ...(file.disk_bus === "sata" && { diskBus: "sata" }),
  ...(file.nic_model === "e1000e" && { nicModel: "e1000e" }),
  ...((file.display ?? file.cdrom !== undefined) && { display: true }),
});

/** Without the keys that are undefined. A loop, because showing a plan calls it some hundred times for each workload. */
function given<T extends object>(fields: T) {
  const defined: Partial<T> = {};
  for (const key in fields) if (fields[key] !== undefined) defined[key] = fields[key];
  return defined as { [K in keyof T]?: NonNullable<T[K]> };
}

function buildVolume(entry: NonNullable<WorkloadFile["volumes"]>[number], image?: Artifact): Template["volumes"][number] {
  const { name = "", path = "", size = 0, driver = "folder" } = entry;
  const asked = given({ everyMs: entry.replicate_every, maxLossMs: entry.max_loss, maxPauseMs: entry.max_pause });
  const replication = { everyMs: 300_000, maxPauseMs: 5_000, ...asked };
  const { location, options, from, volume, owner, mode, access } = entry;
  return {
    name,
    path,
    sizeBytes: size,
    driver,
    ...(Object.keys(asked).length > 0 && { replication }),
    ...given({ location, options, from, volume, owner, mode, image }),
    ...(access === "read-only" && { readOnly: true }),
  };
}
