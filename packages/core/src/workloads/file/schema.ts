/**
 * Every key of a workload file. The parser, its errors and docs/reference/workload-toml.md all come from here. The arguments of `key` are
 * the type of the value, an example in TOML, what holds without the key (null: it is required), and its description. That default is only a
 * text for the manual: to-spec.ts fills in the real one.
 */
import { key, type KeyText } from "../../config/toml/keys.ts";
import { GroupName, LabelKey } from "../../kernel/labels.ts";
import { NodeName } from "../../kernel/fields.ts";
import { backupSection } from "./backup-section.ts";
import { SecretReference } from "../spec/backup.ts";
import {
  Kind,
  MountOptions,
  replicasMax,
  SecretReaction,
  Template,
  VolumeDriver,
  VolumeLocation,
  VolumeSource,
  WorkloadType,
  Name,
} from "../spec/spec.ts";
import { healthSection, readinessSection } from "./check-sections.ts";
import { containerKeys, containerSections } from "./container-keys.ts";
import { networkSection } from "./network-section.ts";
import * as is from "./values.ts";

export interface Key<A = unknown> extends is.Value<A>, KeyText {
  /** It may hold `${secrets:…}`. */
  readonly secret?: true;
}
export type Keys = Readonly<Record<string, Key>>;

export interface Section {
  readonly doc: string;
  readonly keys: Keys;
  /** Only for a list of tables. */
  readonly entriesMax?: number;
}

const withSecrets = <A>(plain: Key<A>): Key<A> => ({ ...plain, secret: true, refers: true });

export const runKeys = {
  name: key(is.name, '"web"', "the file's name", "A file with the name of an existing workload updates it."),
  kind: key(
    is.oneOf(Kind),
    '"container"',
    "vm with a machine's key, container with `image` or `[build]`, else process",
    "How it runs.",
  ),
  type: key(
    is.oneOf(WorkloadType),
    '"job"',
    "job with `schedule`, else service",
    "A service keeps running, a daemon runs on every matching node, and a job runs to its end.",
  ),
  command: key(is.command, '["node", "server.js"]', "the artifact, or the image's own", "One text is run by `/bin/sh -c`."),
  user: key(is.user, '"www-data"', "the node's default, or the image's own", "The user of a process or container."),
  artifact: key(
    is.location,
    '"./app.jar"',
    "none",
    "A file, [folder or archive](../guides/workloads/artifacts.md#folders-and-archives) that a process finds in its working folder.",
  ),
  unpack: key(
    is.truth,
    "false",
    "true for a folder, and for an archive that the workload does not handle itself",
    "Whether the node unpacks the artifact.",
  ),
  image: key(is.location, '"./web.tar"', "none", "A container's OCI archive or registry tag, or a machine's disk image."),
  cpu: key(is.cores, "2", "`0.5`; 1 for a vm", "Cores for each instance: reserved, and its limit."),
  memory: key(is.size(4), '"1GiB"', '`"256MiB"`; 512MiB for a vm', "Memory for each instance: reserved, and its limit."),
  disk: key(is.size(0), '"10GiB"', '`"0B"`', "Disk space reserved for each instance, besides its volumes."),
  replicas: key(is.whole(0, replicasMax), "3", "`1`", "How many instances run. Not for a daemon."),
  schedule: key(is.schedule, '"30 2 * * *"', "it runs once", "When a job runs: see [schedules](#schedules)."),
  time_zone: key(is.textValue(64), '"Europe/Berlin"', "UTC", "The schedule's time zone, by its IANA name."),
  timeout: key(is.duration(1_000, 14 * 86_400_000), '"30m"', "none", "A job's run is then stopped, and has failed."),
  singleton: key(is.truth, "true", "`false`", "Never runs twice at a time."),
  when_cut_off: key(
    is.choice("stop", "run"),
    '"run"',
    "as the pool says",
    "What a singleton does [without members](../guides/fencing/fencing.md#stop-or-run-on).",
  ),
  stay: key(
    is.truth,
    "true",
    "`false`",
    "Never moves, and runs without members: see [edge sites](../guides/cluster/edge-sites.md).",
  ),
  uses: key(
    is.names(Name, 32),
    '["db"]',
    "none",
    "Services that it reaches at their [lasting addresses](../guides/delivery/names.md#lasting-addresses).",
  ),
  wait_for: key(
    is.names(Name, 32),
    '["db"]',
    "all of `uses`, for up to 30 s",
    "Those of `uses` that must have a ready instance before a start: for up to 10 minutes at the first, then 30 s.",
  ),
  host_aliases: key(
    is.textTable(Name, "a table of names of services"),
    '{ db = "shop-db" }',
    "none",
    "Further host names for services of `uses`.",
  ),
  dns: key(
    is.truth,
    "false",
    "`true`",
    "Whether it gets [the cluster's resolver](../guides/delivery/names.md) in place of the node's.",
  ),
  environment: withSecrets(key(is.variables, '{ LOG_LEVEL = "info" }', "none", "Environment variables.")),
  env_file: key(is.locations, '".env"', "none", "[Files of variables](#env-files) on your computer. `environment` wins."),
  on_secret_change: key(
    is.oneOf(SecretReaction),
    '"SIGHUP"',
    "restart",
    "What a [changed secret](../guides/workloads/secrets.md#when-a-secret-changes) does to running instances.",
  ),
  labels: key(is.labels, '{ team = "shop" }', "none", "Your own notes on the workload."),
};

export const placingKeys = {
  pool: key(is.group, '"batch"', '`"default"`', "Only nodes of this pool are asked."),
  failure_domain: key(is.group, '"room-2"', "any", "Only nodes whose label `failure-domain` has this value are asked."),
  spread: key(
    is.value(LabelKey, "node, or the key of a node label"),
    '"rack"',
    "the best bid wins",
    "Instances go to the node, or the label's value, that has fewest of them.",
  ),
  spread_strict: key(is.truth, "true", "`false`", "An instance waits rather than share its node, or its value of `spread`."),
  priority: key(is.whole(0, 100), "80", "`50`", "Higher ones are placed first, and preempt where the pool allows it."),
  tenant: key(is.name, '"shop"', "none", "Whose quota it counts against."),
  max_unavailable: key(
    is.whole(1, replicasMax),
    "2",
    "`1`",
    "How many instances an update, restart or drain may have down. Host rollouts keep to a daemon's only if it is written.",
  ),
};

export const machineKeys = {
  engine: key(is.choice("qemu", "firecracker"), '"qemu"', "qemu", "The hypervisor."),
  machine: key(is.choice("q35", "microvm"), '"microvm"', "q35", "QEMU's machine type."),
  kernel: key(is.location, '"./vmlinuz"', "the image boots by itself", "Firecracker and microvm need one."),
  initrd: key(is.location, '"./initrd.img"', "none", "The kernel's initial RAM disk."),
  kernel_args: key(is.textValue(2_048), '"root=/dev/vda1"', "none", "Added to the kernel's command line."),
  balloon: key(is.truth, "true", "false", "Adds a memory balloon, so that the pool may overcommit its memory."),
  firmware: key(
    is.choice("bios", "uefi"),
    '"uefi"',
    "uefi with `secure_boot`, else bios",
    "UEFI's variables last with the root disk.",
  ),
  secure_boot: key(is.truth, "true", "false", "UEFI starts only what is signed. Microsoft's keys are enrolled."),
  tpm: key(is.truth, "true", "false", "Adds a TPM 2.0, whose state lasts with the root disk. It needs `tpm_key`."),
  tpm_key: {
    ...key(
      is.value(SecretReference, "a reference to a secret"),
      '"${secrets:office/tpm}"',
      "none",
      "It encrypts the TPM's state, and cannot change. Keep a copy outside the cluster.",
    ),
    secret: true as const,
  },
  cdrom: key(is.location, '"./install.iso"', "none", "An ISO file in a CD drive. It boots if the root disk does not."),
  disk_bus: key(is.choice("virtio", "sata"), '"sata"', "virtio", "How the disks are attached."),
  nic_model: key(is.choice("virtio", "e1000e"), '"e1000e"', "virtio", "The model of the network cards."),
  display: key(is.truth, "true", "true with `cdrom`, else false", "Adds a screen and a pointer for `aether workload console`."),
  on_drain: key(
    is.choice("auto", "migrate", "stop"),
    '"migrate"',
    "auto",
    "If it cannot [migrate](../guides/workloads/migration.md), `migrate` waits, and so does `auto`, with exceptions. `stop` stops it.",
  ),
};

export const topKeys = { ...runKeys, ...placingKeys, ...containerKeys, ...machineKeys };

const port = is.whole(1, 65_535);
const inside = "In a process's working folder; absolute in a container or machine.";

export const sections = {
  ports: {
    doc: "The first port is the workload's address.",
    entriesMax: 32,
    keys: {
      name: key(is.name, '"web"', "its protocol", "Names the variable `AETHER_PORT_<NAME>`."),
      protocol: key(is.choice("http", "https", "tcp", "udp"), '"tcp"', '`"http"`', "With http and https the address is a URL."),
      host: key(port, "8080", "the node picks a free one", "The port on the node."),
      to: key(port, "80", "as on the node", "The port inside a container or machine."),
      service: key(
        port,
        "8000",
        "as `to` or `host`; else 8000 for the first port, 8001 for the second",
        "The port at the service's [lasting address](../guides/delivery/names.md#lasting-addresses).",
      ),
      private: key(
        is.truth,
        "true",
        "false with `host`; else the cluster's `[network] private_ports`",
        "Whether [only the cluster's nodes](../guides/workloads/private-ports.md) reach the port.",
      ),
    },
  },
  files: {
    doc: "Text files that are written before each start. They are part of the spec, which may have 96 KiB in all.",
    entriesMax: 64,
    keys: {
      path: key(is.path, '"app.conf"', null, inside),
      content: withSecrets(key(is.textValue(65_536), '"token = ${secrets:shop/token}"', "from `source`", "The file's text.")),
      source: key(is.location, '"./app.conf"', "none", "A file on your computer to read `content` from."),
      mode: key(is.mode, '"755"', '`"644"`', "Its permissions."),
    },
  },
  volumes: {
    doc: "Data that outlives restarts and updates. Each instance has its own. With a shared or replicated one it is a singleton.",
    entriesMax: 8,
    keys: {
      name: key(is.name, '"data"', null, "Another name is another volume."),
      path: key(is.path, '"data"', "only in a machine: a plain disk", `${inside} A machine's volume at / is its root disk.`),
      image: key(is.location, '"./data.qcow2"', "none", "A raw or qcow2 file that is copied into a machine's plain disk once."),
      size: key(is.size(1), '"1GiB"', null, "Reserved on the node. It can grow."),
      driver: key(
        is.oneOf(VolumeDriver),
        '"zfs"',
        '`"folder"`',
        "Where it is kept. One that is `shared` or `nfs` moves with its instance, and `drbd` can have synchronous copies.",
      ),
      location: key(
        is.value(VolumeLocation, "an absolute path or SERVER:/EXPORT, without spaces"),
        '"/mnt/ssd"',
        "the agent's data folder",
        "For `folder` and `qcow2`, a folder of the node. For `nfs`, SERVER:/EXPORT.",
      ),
      options: key(
        is.value(MountOptions, "mount options, with commas between them"),
        '"vers=4.2"',
        "none",
        "For `nfs`: see nfs(5).",
      ),
      from: key(
        is.value(VolumeSource, "NAME or NAME.SLOT"),
        '"db"',
        "the workload's name",
        "What its id begins with: a renamed workload or a reader finds the data by it.",
      ),
      volume: key(is.name, '"scratch"', "the instance's own", "A volume of `aether volume create`. Repeat its size and driver."),
      access: key(is.choice("read-write", "read-only"), '"read-only"', '`"read-write"`', "A volume has one writer at a time."),
      owner: key(is.user, '"postgres"', "the instance's user", "Who owns its top folder."),
      mode: key(is.mode, '"750"', "left as it is", "The permissions of its top folder."),
      replicate_every: key(
        is.duration(1_000),
        '"5m"',
        "never; 5m with one of the next two keys",
        "How often it is copied to a second node.",
      ),
      max_loss: key(
        is.duration(0, 7 * 86_400_000),
        '"10m"',
        "an operator decides",
        "After a fence, a replica that lacks no more is promoted.",
      ),
      max_pause: key(
        is.duration(0, 600_000),
        '"20s"',
        "5s, if it is replicated",
        "How long the instance may be frozen to complete a copy.",
      ),
    },
  },
  init: {
    doc: "A step [before the command](#a-step-before-the-command), with the same user, folder and variables.",
    keys: {
      command: key(is.command, '["initdb", "-D", "data"]', null, "If it fails, the start has failed."),
      creates: key(
        is.referring(is.path),
        '"data/PG_VERSION"',
        "it runs at each start",
        "It runs only while this path does not exist.",
      ),
    },
  },
  backup: backupSection,
  mounts: {
    doc: "Folders of the node, shown in a container or a QEMU machine. Only nodes that have the folder bid.",
    entriesMax: 8,
    keys: {
      source: key(is.path, '"/srv/media"', null, "On the node."),
      path: key(is.path, '"/media"', null, "In the container or machine."),
      read_only: key(is.truth, "true", "false", "Refuses writes."),
    },
  },
  ...containerSections,
  health: healthSection,
  readiness: readinessSection,
  restart: {
    doc: "What the node does when an instance ends by itself.",
    keys: {
      when: key(
        is.oneOf(Template.fields.restart.fields.when),
        '"on-failure"',
        '`"always"`; for a job never, or on-failure with `attempts`',
        "When it restarts.",
      ),
      attempts: key(is.whole(0, 1_000_000), "5", "no cap; 3 for a job", "After so many restarts in a row it has failed."),
      delay: key(is.duration(0), '"5s"', '`"1s"`', "Before the first restart. It doubles each time."),
      max_delay: key(is.duration(0), '"5m"', '`"1m"`, or `delay` if longer', "The longest delay."),
    },
  },
  stop: {
    doc: "How an instance is stopped.",
    keys: {
      signal: key(is.oneOf(Template.fields.stop.fields.signal), '"SIGINT"', '`"SIGTERM"`', "Asks a process or container to end."),
      grace: key(is.duration(0, 3_600_000), '"5s"', '`"10s"`; 30s for a vm; 8s for a singleton, its most', "Then it is killed."),
    },
  },
  constraints: {
    doc: "A node must meet all of these.",
    keys: {
      classes: key(is.names(GroupName, 32), '["gpu"]', "any", "It has one of these classes."),
      nodes: key(is.names(NodeName, 256), '["n1", "n2"]', "any", "It has one of these names."),
      labels: key(is.labels, '{ disk = "ssd" }', "none", "It has all of these labels."),
      not_labels: key(is.labels, '{ rack = "r7" }', "none", "It has none of these labels."),
    },
  },
  network: networkSection,
  cloud_init: {
    doc: "The NoCloud seed of a machine.",
    keys: {
      user_data: withSecrets(key(is.textValue(65_536), String.raw`"#cloud-config\npackages: [nginx]"`, "none", "The user data.")),
      source: key(is.location, '"./user-data.yaml"', "none", "A file on your computer to read `user_data` from."),
      network_config: key(is.textValue(16_384), '"version: 2"', "none", "The network configuration."),
    },
  },
} satisfies Readonly<Record<string, Section>>;

export const sectionsByName: ReadonlyMap<string, Section> = new Map(Object.entries(sections));
export const headerOf = (name: string): string =>
  sectionsByName.get(name)?.entriesMax === undefined ? `[${name}]` : `[[${name}]]`;

export type Decoded<K extends Keys> = { readonly [N in keyof K]?: K[N]["schema"]["Type"] };
type DecodedSection<S extends Section> = S extends { entriesMax: number } ? readonly Decoded<S["keys"]>[] : Decoded<S["keys"]>;

/** The keys that were written and are valid, in bytes, milliseconds and thousandths of a core. */
export type WorkloadFile = Decoded<typeof topKeys> & {
  readonly [N in keyof typeof sections]?: DecodedSection<(typeof sections)[N]>;
} & {
  /** Not a key of the file. The reader sets it when the file has references to the instance, such as `${ports:web}`. */
  readonly references?: true;
};
