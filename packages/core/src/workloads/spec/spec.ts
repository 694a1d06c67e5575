/**
 * A workload's spec as it is stored and sent over the API: defaults filled in, sizes in bytes, images by digest. What people write is the
 * workload file (docs/reference/workload-toml.md). In this file a machine is a virtual machine.
 */
import * as Schema from "effect/Schema";
import { GroupName, LabelKey, Labels } from "../../kernel/labels.ts";
import { between, listOf, matching, NodeName, text } from "../../kernel/fields.ts";
import { BackupPolicy, SecretReference } from "./backup.ts";
import { containerSettings } from "./container.ts";

const optional = Schema.optionalKey;
const dayMs = 86_400_000;

/** The largest size of a spec, as JSON. */
export const specBytesMax = 96 * 1024;
export const replicasMax = 5_000;

/** The name of a workload, tenant, port or volume. It is valid as a DNS label. */
export const Name = matching(
  /^[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?$/,
  "1 to 40 lower-case letters, digits and inner hyphens, a letter first",
);
export const Digest = matching(/^sha256:[0-9a-f]{64}$/, "sha256: and 64 hex digits");
export const Kind = Schema.Literals(["process", "container", "vm"]);
export const WorkloadType = Schema.Literals(["service", "daemon", "job"]);
export const Bytes = between(0, 2 ** 50);
export const VolumeDriver = Schema.Literals(["folder", "zfs", "lvm", "shared", "nfs", "qcow2", "drbd"]);
export const VolumeLocation = matching(/^[^\s\p{Cc}]{1,512}$/u, "a path or SERVER:/EXPORT, without spaces");
export const MountOptions = matching(/^[\w.:=,+-]{1,256}$/, "mount options, with commas between them");
/** A `Storage`. */
export const VolumeStorage = Schema.Struct({
  driver: VolumeDriver,
  location: Schema.optionalKey(VolumeLocation),
  options: Schema.optionalKey(MountOptions),
});
export const VolumeSource = matching(/^[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?(?:\.[a-z0-9-]{1,63})?$/, "NAME or NAME.SLOT");
/** Without `maxLossMs` only an operator promotes the replica. */
export const Replication = Schema.Struct({
  everyMs: between(1_000, 86_400_000),
  maxLossMs: Schema.optionalKey(between(0, 7 * 86_400_000)),
  maxPauseMs: between(0, 600_000),
});
export type Replication = typeof Replication.Type;

export const User = matching(
  /^(?:[A-Za-z_][\w.-]{0,31}|\d{1,9})(?::(?:[A-Za-z_][\w.-]{0,31}|\d{1,9}))?$/,
  "USER or USER:GROUP, by name or number",
);

const Words = listOf(text(16_384), 256);
const Path = text(1_024);
const PortNumber = between(1, 65_535);

/** `name` is the file's name on the node. */
const ArtifactFile = Schema.Struct({ digest: Digest, name: text(255) });
export const ContainerImage = Schema.Union([ArtifactFile, Schema.Struct({ reference: text(512) })]);

export const Resources = Schema.Struct({ cpuMillis: between(0, 10_000_000), memoryBytes: Bytes, diskBytes: Bytes });

/** Without `host` the node picks a free port. `to` is the port inside a container or machine. */
const Port = Schema.Struct({
  name: Name,
  protocol: Schema.Literals(["http", "https", "tcp", "udp"]),
  host: optional(PortNumber),
  to: optional(PortNumber),
  /** The port at the service's lasting address. Feature level 6. */
  service: optional(PortNumber),
  /** Only the cluster's nodes reach it. Absent: as the cluster's `[network] private_ports` says, unless it has `host`. Feature level 7. */
  private: optional(Schema.Boolean),
});

const Health = Schema.Struct({
  type: Schema.Literals(["exec", "tcp", "http"]),
  command: optional(Words),
  port: optional(Name),
  path: optional(Path),
  /** Values may hold `${secrets:…}`. Feature level 6. */
  headers: optional(Schema.Record(Schema.String, text(4_096))),
  intervalMs: between(100, dayMs),
  timeoutMs: between(100, dayMs),
  /** Failures do not count for this long after a start, until the first success. */
  graceMs: between(0, dayMs),
  /** So many in a row make it unhealthy. For `health` that counts as a failed run. */
  failures: between(1, 1_000),
});

/** The delay doubles from `delayMs` to `delayMaxMs`. `attempts` caps restarts in a row; null: no cap. */
const Restart = Schema.Struct({
  when: Schema.Literals(["always", "on-failure", "never"]),
  attempts: Schema.NullOr(between(0, 1_000_000)),
  delayMs: between(0, dayMs),
  delayMaxMs: between(0, dayMs),
});

/** The first byte must be even, since its lowest bit marks a multicast address. All zeros are refused too. */
export const UnicastMac = matching(/^(?!(?:00:){5}00$)[0-9a-f][02468ace](?::[0-9a-f]{2}){5}$/, "a unicast MAC address");
export const Ipv4 = matching(/^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/, "an IPv4 address");
export const WantedAddress = Schema.Union([Schema.Literal("dhcp"), Ipv4]);
const WantedNic = Schema.Struct({ name: Name, mac: optional(UnicastMac), address: optional(WantedAddress) });
export type WantedNic = typeof WantedNic.Type;

const Machine = Schema.Struct({
  engine: Schema.Literals(["qemu", "firecracker"]),
  machine: Schema.Literals(["q35", "microvm"]),
  /** Without a kernel the image boots by itself. */
  kernel: optional(ArtifactFile),
  initrd: optional(ArtifactFile),
  kernelArgs: optional(text(2_048)),
  balloon: Schema.Boolean,
  userData: optional(text(65_536)),
  networkConfig: optional(text(16_384)),
  /** Its only NIC is bridged into this declared network. Feature level 6. */
  network: optional(WantedNic),
  /** These are of feature level 6. Absent: BIOS, no TPM, no CD, virtio disks and cards, no screen. */
  firmware: optional(Schema.Literal("uefi")),
  secureBoot: optional(Schema.Literal(true)),
  tpm: optional(Schema.Literal(true)),
  /** It encrypts the TPM's state. */
  tpmKey: optional(SecretReference),
  cdrom: optional(ArtifactFile),
  diskBus: optional(Schema.Literal("sata")),
  nicModel: optional(Schema.Literal("e1000e")),
  display: optional(Schema.Literal(true)),
});

/** What a node needs to run one instance. When it changes, the instances are replaced. */
export const Template = Schema.Struct({
  kind: Kind,
  /** Empty: the image's own, or the artifact itself. */
  command: Words,
  /** Runs before the command at each start, unless the path `creates` exists. Feature level 6. */
  init: optional(Schema.Struct({ command: Words, creates: optional(Path) })),
  /** Its commands, and the texts that may hold secrets, refer to the instance: see references.ts. Feature level 6. */
  references: optional(Schema.Literal(true)),
  /** Absent: the node's default for a process, and the image's for a container. */
  user: optional(User),
  /** A process finds it in its working folder. */
  artifact: optional(ArtifactFile),
  /** The artifact is an archive, whose entries it finds there too. Feature level 6. */
  unpack: optional(Schema.Literal(true)),
  /** An artifact (OCI archive, disk image), or "host/repository@sha256:…". */
  image: optional(ContainerImage),
  resources: Resources,
  ports: listOf(Port, 32),
  /** Values, the contents of files and `vm.userData` may hold `${secrets:…}`; `$${` is a plain `${` there. */
  environment: Schema.Record(Schema.String, text(32_768)),
  files: listOf(Schema.Struct({ path: Path, content: text(65_536), mode: between(0, 0o777) }), 64),
  /** Each instance has its own. A machine's volume at "/" is its root disk, and one at "" a plain disk (feature level 6). */
  volumes: listOf(
    Schema.Struct({
      name: Name,
      path: Path,
      sizeBytes: Bytes,
      driver: VolumeDriver,
      replication: optional(Replication),
      location: optional(VolumeLocation),
      options: optional(MountOptions),
      /** What the volume's id begins with, in place of the workload's name. A renamed workload or a reader finds the data by it. */
      from: optional(VolumeSource),
      /** A standalone volume, in place of one of the instance's own. Feature level 6. */
      volume: optional(Name),
      /** Of its top folder. */
      owner: optional(User),
      mode: optional(between(0, 0o777)),
      readOnly: optional(Schema.Literal(true)),
      /** Fills a plain disk once. */
      image: optional(ArtifactFile),
    }),
    8,
  ),
  /** Folders of the node, shown in a container or machine. */
  mounts: listOf(Schema.Struct({ source: Path, path: Path, readOnly: Schema.Boolean }), 8),
  health: optional(Health),
  /** While it fails, the instance gets no traffic, and runs on. Feature level 6. */
  readiness: optional(Health),
  /** Set by the cluster: the route that HTTP checks imitate (release/check-route.ts). Feature level 6. */
  checkRoute: optional(Schema.Struct({ host: matching(/^[a-z0-9.-]{1,253}$/, "a DNS name"), isTls: Schema.Boolean })),
  restart: Restart,
  /** A job's run fails this long after its first start. Feature level 6. */
  timeoutMs: optional(between(1_000, 14 * dayMs)),
  stop: Schema.Struct({
    signal: Schema.Literals(["SIGTERM", "SIGINT", "SIGQUIT", "SIGHUP", "SIGUSR1", "SIGUSR2", "SIGWINCH", "SIGKILL"]),
    graceMs: between(0, 3_600_000),
  }),
  /** No instance runs twice at a time. */
  singleton: Schema.Boolean,
  /** Whether a singleton ends with its node's lease. Without it the leader chooses, and names "run" in the node's view. Level 6. */
  whenCutOff: optional(Schema.Literals(["stop", "run"])),
  /** An instance never moves, and needs no lease. */
  stay: optional(Schema.Literal(true)),
  vm: optional(Machine),
  container: optional(containerSettings(ArtifactFile)),
  /** Services whose addresses stand in the environment. Feature level 4. */
  uses: optional(listOf(Name, 32)),
  /** Those of `uses` that a start waits for. Absent: all, for a short time. Feature level 6. */
  waitFor: optional(listOf(Name, 32)),
  /** Further names in its /etc/hosts, each for one of `uses`. Feature level 6. */
  hostAliases: optional(Schema.Record(Schema.String, Name)),
  /** It keeps the node's own resolvers. Feature level 4. */
  dns: optional(Schema.Literal(false)),
});
export type Template = typeof Template.Type;

/** Empty lists allow all. */
export const Constraints = Schema.Struct({
  pool: GroupName,
  classes: listOf(GroupName, 32),
  nodes: listOf(NodeName, 256),
  /** Labels that a node must have, and must not have. A failure domain is the label `failure-domain`. */
  labels: Labels,
  notLabels: Labels,
});
export type Constraints = typeof Constraints.Type;

export const ReloadSignal = Schema.Literals(["SIGHUP", "SIGUSR1", "SIGUSR2", "SIGWINCH"]);
export const SecretReaction = Schema.Literals(["restart", "none", ...ReloadSignal.literals]);

export const WorkloadSpec = Schema.Struct({
  type: WorkloadType,
  /** A daemon has one instance on each matching node instead. */
  replicas: between(0, replicasMax),
  schedule: optional(Schema.Struct({ cron: text(200), timeZone: text(64) })),
  labels: Labels,
  tenant: optional(Name),
  priority: between(0, 100),
  constraints: Constraints,
  /** `by` is "node" or a label's key. Instances go where fewest of them are; `strict`: never two to one value. */
  spread: optional(Schema.Struct({ by: LabelKey, strict: Schema.Boolean })),
  /** How many instances an update, a restart or a drain may have down at a time. */
  maxUnavailable: between(1, replicasMax),
  /** A daemon's file states `max_unavailable = 1`, so host rollouts keep to it, as to any higher number. Feature level 6. */
  limitsRollouts: optional(Schema.Literal(true)),
  /** What a changed secret of the cluster does to its instances. Default: restart. Feature level 4. */
  onSecretChange: optional(SecretReaction),
  /** What a drain does to a machine. Default: it migrates, or else stops unless that loses its root disk. `migrate`: it never stops. Level 6. */
  onDrain: optional(Schema.Literals(["migrate", "stop"])),
  template: Template,
  /** Set by the cluster: the service of an application that it is a release of. */
  service: optional(Name),
  /** Set by the cluster: the application that it is a job of. Feature level 6. */
  application: optional(Name),
  /** Of an application's job: the services whose new releases wait for a run of it. */
  before: optional(listOf(Name, 32)),
  backup: optional(BackupPolicy),
});
export type WorkloadSpec = typeof WorkloadSpec.Type;
