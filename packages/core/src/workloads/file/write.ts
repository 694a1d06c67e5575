/** From a stored spec back to a workload file: the inverse of to-spec.ts. */
import { withoutDefaults, withoutUndefined } from "../../config/toml/defaults.ts";
import { isTable, type Table } from "../../config/toml/file.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { BackupPolicy, Schedule } from "../spec/backup.ts";
import type { Check } from "../spec/checks.ts";
import { firmwareVolumes } from "../spec/firmware.ts";
import { referenceForm } from "../spec/references.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import { sectionsByName, topKeys, type Key, type Keys, type WorkloadFile } from "./schema.ts";
import { toSpec, type Pinned } from "./to-spec.ts";

type Artifact = NonNullable<Template["artifact"]>;

export interface WriteOptions {
  /** What a file writes to name this artifact. */
  readonly nameOf: (artifact: Artifact) => string;
  /** Also writes the keys that have their default. */
  readonly withDefaults?: boolean;
}

/** The keys of a process whose file says nothing. */
let usualKeys: Table | undefined;

/** Without `name`. Keys that only the cluster sets, such as `service`, are left out. */
export function writeWorkload(spec: WorkloadSpec, { nameOf, withDefaults = false }: WriteOptions): Table {
  const pinned: Record<string, Pinned["image"]> = {};
  const source = (key: string, pin: Pinned["image"]): string | undefined => {
    pinned[key] = pin;
    return pin && ("reference" in pin ? pin.reference : nameOf(pin));
  };
  const usual = (usualKeys ??= withoutUndefined(toFile(toSpec({}, {}), () => undefined)));
  const full = withoutUndefined(toFile(spec, source)) as WorkloadFile;
  // In a section, the keys that the reader demands. In a table of free names, such as `environment`, all.
  const isKept = (key: string, parent: string): boolean =>
    parent === ""
      ? key in pinned || key === "references" || (key === "kind" && full.kind === "vm")
      : ["image", "content"].includes(key) || (sectionsByName.get(parent)?.keys[key]?.otherwise ?? null) === null;
  const { references, ...file } = withDefaults
    ? full
    : withoutDefaults(full, (each) => toSpec(each, pinned as Pinned), isKept, usual);
  return Object.fromEntries(
    Object.entries(file).map(([name, value]): [string, unknown] => {
      const keys = sectionsByName.get(name)?.keys;
      if (keys === undefined) return [name, writeValue(value, (topKeys as Keys)[name], references)];
      const write = (entry: unknown) => writeKeys(entry as Table, keys, references);
      return [name, Array.isArray(value) ? value.map(write) : write(value)];
    }),
  );
}

/** Every key, as the reader would have decoded it. */
function toFile(spec: WorkloadSpec, source: (key: string, pin: Pinned["image"]) => string | undefined): Table {
  const { template, constraints } = spec;
  const { resources, restart, stop, vm } = template;
  const { "failure-domain": failureDomain, ...labels } = constraints.labels;
  const isRolloutLimit = spec.type !== "daemon" || spec.maxUnavailable > 1 || spec.limitsRollouts === true;
  return {
    kind: template.kind,
    type: spec.type,
    command: template.command,
    user: template.user,
    artifact: source("artifact", template.artifact),
    unpack: template.unpack === true,
    image: source("image", template.image),
    cpu: resources.cpuMillis,
    memory: resources.memoryBytes,
    disk: resources.diskBytes,
    replicas: spec.replicas,
    schedule: spec.schedule?.cron,
    time_zone: spec.schedule?.timeZone,
    timeout: template.timeoutMs,
    singleton: template.singleton,
    when_cut_off: template.whenCutOff,
    stay: template.stay,
    uses: template.uses,
    wait_for: template.waitFor,
    dns: template.dns,
    host_aliases: template.hostAliases,
    on_secret_change: spec.onSecretChange,
    pool: constraints.pool,
    failure_domain: failureDomain,
    spread: spec.spread?.by,
    spread_strict: spec.spread?.strict,
    priority: spec.priority,
    tenant: spec.tenant,
    max_unavailable: isRolloutLimit ? spec.maxUnavailable : undefined,
    on_drain: spec.onDrain,
    ...(template.container && containerKeysOf(template.container, source)),
    ...(vm && machineKeysOf(vm, source)),
    environment: template.environment,
    labels: spec.labels,
    ports: template.ports,
    files: template.files,
    volumes: ownVolumes(template).map((volume, at) => volumeKeysOf(volume, source(`volumes.${at}.image`, volume.image))),
    init: template.init,
    backup: spec.backup && backupKeysOf(spec.backup),
    mounts: template.mounts.map(({ readOnly, ...mount }) => ({ ...mount, read_only: readOnly })),
    health: template.health && checkKeysOf(template.health),
    readiness: template.readiness && checkKeysOf(template.readiness),
    restart: {
      when: restart.when,
      attempts: restart.attempts ?? undefined,
      delay: restart.delayMs,
      max_delay: restart.delayMaxMs,
    },
    stop: { signal: stop.signal, grace: stop.graceMs },
    constraints: { classes: constraints.classes, nodes: constraints.nodes, labels, not_labels: constraints.notLabels },
    references: template.references,
  };
}

const containerKeysOf = (container: NonNullable<Template["container"]>, source: Parameters<typeof toFile>[1]): Table => ({
  args: container.args,
  working_dir: container.workingDir,
  read_only_root: container.readOnlyRoot,
  capabilities: container.capabilities,
  drop_capabilities: container.dropCapabilities,
  sysctls: container.sysctls,
  require_volumes: container.requireVolumes,
  peer_group: container.peerGroup,
  peer_names: container.peerNames,
  assets: container.assets?.map(({ file, ...asset }, at) => ({ source: source(`assets.${at}.source`, file), ...asset })),
  tmpfs: container.tmpfs?.map(({ path, sizeBytes }) => ({ path, size: sizeBytes })),
  devices: container.devices?.map(({ readOnly, ...device }) => ({ ...device, read_only: readOnly })),
});

const machineKeysOf = (vm: NonNullable<Template["vm"]>, source: Parameters<typeof toFile>[1]): Table => ({
  engine: vm.engine,
  machine: vm.machine,
  kernel: source("kernel", vm.kernel),
  initrd: source("initrd", vm.initrd),
  kernel_args: vm.kernelArgs,
  balloon: vm.balloon,
  firmware: vm.firmware ?? "bios",
  secure_boot: vm.secureBoot,
  tpm: vm.tpm,
  tpm_key: vm.tpmKey,
  cdrom: source("cdrom", vm.cdrom),
  disk_bus: vm.diskBus,
  nic_model: vm.nicModel,
  display: vm.display === true,
  network: vm.network,
  cloud_init: { user_data: vm.userData, network_config: vm.networkConfig },
});

/** Without the volume for the firmware's files, which the reader adds. */
function ownVolumes(template: Template): Template["volumes"] {
  const volumes = template.volumes.slice(0, -1);
  return isSameJson([...volumes, ...firmwareVolumes({ ...template, volumes })], template.volumes) ? volumes : template.volumes;
}

function volumeKeysOf(volume: Template["volumes"][number], image: string | undefined): Table {
  const { sizeBytes, replication, readOnly, ...same } = volume;
  const { everyMs, maxLossMs, maxPauseMs } = replication ?? {};
  const access = readOnly && "read-only";
  return { ...same, size: sizeBytes, image, access, max_pause: maxPauseMs, max_loss: maxLossMs, replicate_every: everyMs };
}

const checkKeysOf = ({ intervalMs, timeoutMs, graceMs, ...same }: Check): Table => ({
  ...same,
  interval: intervalMs,
  timeout: timeoutMs,
  grace: graceMs,
});

function backupKeysOf({ repository, schedule, snapshotSchedule, keep, ...policy }: BackupPolicy): Table {
  const zone = (schedule ?? snapshotSchedule)?.timeZone;
  const cronOf = (each: Schedule | undefined) =>
    each && `${each.timeZone === zone ? "" : `CRON_TZ=${each.timeZone} `}${each.cron}`;
  return {
    repository: repository?.location,
    password: repository?.password,
    access_key: repository?.accessKey,
    secret_key: repository?.secretKey,
    region: repository?.region,
    ssh_key: repository?.sshKey,
    host_key: repository?.hostKey,
    schedule: cronOf(schedule),
    snapshot_schedule: cronOf(snapshotSchedule),
    time_zone: zone,
    volumes: policy.volumes,
    before: policy.before,
    after: policy.after,
    hook_timeout: policy.hookTimeoutMs,
    method: policy.method,
    max_pause: policy.maxPauseMs,
    ...Object.fromEntries(Object.entries(keep).map(([period, count]) => [`keep_${period}`, count])),
    keep_snapshots: policy.keepSnapshots,
    verify_percent: policy.verifyPercent,
  };
}

/** Decoded keys as a file has them. `references`: the template has references to its instance. */
export const writeKeys = (decoded: object, keys: Keys, references = false): Table =>
  Object.fromEntries(
    Object.entries(withoutUndefined(decoded)).map(([name, value]) => [name, writeValue(value, keys[name], references)]),
  );

function writeValue(value: unknown, key: Key | undefined, references = false): unknown {
  if (key?.write !== undefined) return key.write(value as never);
  // A text that may hold secrets is stored as it is written, with its escapes.
  return key?.secret === true ? value : escaped(value, key?.refers === true && references);
}

/** What the reader would take for a reference or for its escape. A shell's `${HOME}` is neither. */
const opening = /(?<=\$)\$\{|\$\{(?=(?:env|secrets?|ports?|volumes?|services?|instance):)/g;
const storedReference = new RegExp(String.raw`(\$?\$\{${referenceForm}\})`);

function escaped(value: unknown, keepsReferences: boolean): unknown {
  if (Array.isArray(value)) return value.map((item) => escaped(item, keepsReferences));
  if (isTable(value))
    return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, escaped(item, keepsReferences)]));
  if (typeof value !== "string") return value;
  const pieces = keepsReferences ? value.split(storedReference) : [value];
  return pieces.map((piece, at) => (at % 2 === 1 ? piece : piece.replaceAll(opening, () => "$${"))).join("");
}
