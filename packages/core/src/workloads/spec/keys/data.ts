/** The sections of a workload file that give an instance its data: `[[files]]`, `[[volumes]]` and `[[mounts]]`. */
import * as Schema from "effect/Schema";
import { key } from "../../../config/toml/keys.ts";
import { between, listOf, text } from "../../../kernel/fields.ts";
import { privateField } from "../../../kernel/private-fields.ts";
import {
  field,
  free,
  holdsSecrets,
  notStored,
  operatorsByRule,
  operatorsOnly,
  optional,
  pinnedField,
  storedFields,
  type WorkloadKeys,
  type WorkloadSection,
} from "./declaration.ts";
import { inOrder, storedOrder } from "./released-order.ts";
import {
  ArtifactFile,
  Bytes,
  dayMs,
  MountOptions,
  Name,
  Path,
  Permissions,
  User,
  VolumeDriver,
  VolumeLocation,
  VolumeSource,
} from "./stored-values.ts";
import * as is from "./values.ts";

const inside = "In a process's working folder; absolute in a container or machine.";

const fileKeys = {
  path: {
    ...key(is.path, '"app.conf"', null, inside),
    stored: field("path", Path, { default: "" }),
    tenants: free,
  },
  content: {
    ...key(is.textValue(65_536), '"token = ${secrets:shop/token}"', "from `source`", "The file's text."),
    ...holdsSecrets,
    stored: field("content", privateField("text", text(65_536)), { default: "" }),
    tenants: free,
  },
  source: {
    ...key(is.location, '"./app.conf"', "none", "A file on your computer to read `content` from."),
    stored: notStored,
    tenants: free,
  },
  mode: {
    ...key(is.mode, '"755"', '`"644"`', "Its permissions."),
    stored: field("mode", Permissions, { default: 0o644 }),
    tenants: free,
  },
} satisfies WorkloadKeys;

export const filesSection = {
  doc: "Text files that are written before each start. They are part of the spec, which may have 96 KiB in all.",
  entriesMax: 64,
  keys: fileKeys,
  stored: field("template.files", listOf(Schema.Struct(storedFields(fileKeys)), 64), { default: [] }),
} satisfies WorkloadSection;

const volumeKeys = {
  name: {
    ...key(is.name, '"data"', null, "Another name is another volume."),
    stored: field("name", Name, { default: "" }),
    tenants: free,
  },
  /** A machine's volume with the path "" is a plain disk. */
  path: {
    ...key(
      is.path,
      '"data"',
      "in a machine, a plain disk; in a container, only `[[volume_mounts]]` show it",
      `${inside} A machine's volume at / is its root disk.`,
    ),
    stored: field("path", Path, { default: "" }),
    tenants: free,
  },
  image: {
    ...key(is.location, '"./data.qcow2"', "none", "A raw or qcow2 file that is copied into a machine's plain disk once."),
    stored: pinnedField("image", optional(ArtifactFile)),
    tenants: free,
  },
  fill: {
    ...key(
      is.choice("image"),
      '"image"',
      "it starts empty",
      "While it is empty, a container's volume gets the image's files at `path`.",
    ),
    stored: field("fill", optional(Schema.Literal("image"))),
    tenants: free,
  },
  seed: {
    ...key(
      is.location,
      '"./config"',
      "it starts empty",
      "A folder or file that fills a container's empty volume. Later edits reach the files that the container has not changed.",
    ),
    stored: pinnedField("seed", optional(ArtifactFile)),
    tenants: free,
  },
  size: {
    ...key(
      is.size(1),
      '"1GiB"',
      "no limit, and nothing reserved",
      "Its limit, which is reserved on the node. It can grow. A disk, a pool's volume and a tenant's need one.",
    ),
    stored: field("sizeBytes", Bytes, { default: 0, toFile: (bytes: number) => (bytes === 0 ? undefined : bytes) }),
    tenants: free,
  },
  driver: {
    ...key(
      is.oneOf(VolumeDriver),
      '"zfs"',
      '`"folder"`; for a new machine under QEMU, `"qcow2"`',
      "Where it is kept. One that is `cloud`, `shared` or `nfs` moves with its instance, and `drbd` can have synchronous copies.",
    ),
    stored: field("driver", VolumeDriver, { default: "folder" }),
    tenants: operatorsByRule("as nfs"),
  },
  local: {
    ...key(
      is.truth,
      "true",
      "as the cluster file says in `[cloud]`",
      "In a cloud, it lies on its machine's own disk. That is faster than a cloud disk, and is lost with the machine.",
    ),
    stored: field("isLocal", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
    feature: "cloudDisks",
  },
  location: {
    ...key(
      is.value(VolumeLocation, "an absolute path or SERVER:/EXPORT, without spaces"),
      '"/mnt/ssd"',
      "the agent's data folder",
      "For `folder` and `qcow2`, a folder of the node. For `nfs`, SERVER:/EXPORT.",
    ),
    stored: field("location", optional(VolumeLocation)),
    tenants: operatorsByRule(),
  },
  options: {
    ...key(is.value(MountOptions, "mount options, with commas between them"), '"vers=4.2"', "none", "For `nfs`: see nfs(5)."),
    stored: field("options", optional(MountOptions)),
    tenants: operatorsByRule(),
  },
  from: {
    ...key(
      is.value(VolumeSource, "NAME or NAME.SLOT"),
      '"db"',
      "the workload's name",
      "What its id begins with: a renamed workload or a reader finds the data by it.",
    ),
    stored: field("from", optional(VolumeSource)),
    tenants: free,
  },
  volume: {
    ...key(is.name, '"scratch"', "the instance's own", "A volume of `aether volume create`. Repeat its size and driver."),
    stored: field("volume", optional(Name)),
    tenants: free,
  },
  access: {
    ...key(is.choice("read-write", "read-only"), '"read-only"', '`"read-write"`', "A volume has one writer at a time."),
    stored: field("readOnly", optional(Schema.Literal(true)), {
      omitted: "read-write",
      toStored: () => true,
      toFile: () => "read-only",
    }),
    tenants: free,
  },
  owner: {
    ...key(is.user, '"postgres"', "the instance's user", "Who owns its top folder."),
    stored: field("owner", optional(User)),
    tenants: free,
  },
  mode: {
    ...key(is.folderMode, '"750"', "left as it is", "The permissions of its top folder."),
    stored: field("mode", optional(between(0, 0o3777))),
    tenants: free,
  },
  replicate_every: {
    ...key(is.duration(1_000), '"5m"', "never; 5m with one of the next two keys", "How often it is copied to a second node."),
    stored: field("replication.everyMs", between(1_000, dayMs)),
    tenants: free,
  },
  max_loss: {
    ...key(
      is.duration(0, 7 * 86_400_000),
      '"10m"',
      "an operator decides",
      "After a fence, a replica that lacks no more is promoted.",
    ),
    stored: field("replication.maxLossMs", optional(between(0, 7 * dayMs))),
    tenants: free,
  },
  max_pause: {
    ...key(
      is.duration(0, 600_000),
      '"20s"',
      "5s, if it is replicated",
      "How long the instance may be frozen to complete a copy.",
    ),
    stored: field("replication.maxPauseMs", between(0, 600_000)),
    tenants: free,
  },
} satisfies WorkloadKeys;

/** Without `maxLossMs` only an operator promotes the replica. */
export const Replication = Schema.Struct(storedFields(volumeKeys, "replication."));
export type Replication = typeof Replication.Type;

/** No key of a workload file: a blueprint sets it (delivery/blueprint/volumes.ts), and the leader replaces `from` by `id`. */
const OfApplication = Schema.Struct({ id: optional(text(128)), from: optional(VolumeSource) });

const Volume = Schema.Struct(
  inOrder(storedOrder.volume, {
    ...storedFields(volumeKeys),
    replication: optional(Replication),
    ofApplication: optional(OfApplication),
  }),
);

export const volumesSection = {
  doc:
    "Data that outlives restarts and updates. Each instance has its own. With a shared or replicated one it is a singleton. " +
    "A process has at most 8, and a machine 16.",
  entriesMax: 32,
  keys: volumeKeys,
  stored: field("template.volumes", listOf(Volume, 32), { default: [] }),
} satisfies WorkloadSection;

/** A node's agent may be older than its cluster, and then lets the engine follow a link that has replaced the subpath. */
const noParts = operatorsOnly("mounts of a volume's parts");

const volumeMountKeys = {
  volume: {
    ...key(is.name, '"config"', null, "The `name` of one of its volumes."),
    stored: field("volume", Name, { default: "" }),
    tenants: noParts,
  },
  subpath: {
    ...key(
      is.path,
      '"nginx/conf.d"',
      "the whole volume",
      "Inside the volume. It is made if it is missing, and may not be a link.",
    ),
    stored: field("subpath", optional(Path)),
    tenants: noParts,
  },
  path: {
    ...key(is.path, '"/etc/nginx/conf.d"', null, "An absolute path in the container."),
    stored: field("path", Path, { default: "" }),
    tenants: noParts,
  },
  file_mode: {
    ...key(is.mode, '"644"', "it is a folder", "`subpath` is a file, which has these permissions when it is new."),
    stored: field("fileMode", optional(Permissions)),
    tenants: noParts,
  },
  read_only: {
    ...key(is.truth, "true", "`false`", "Refuses writes."),
    stored: field("readOnly", Schema.Boolean, { default: false }),
    tenants: noParts,
  },
} satisfies WorkloadKeys;

export const volumeMountsSection = {
  doc: "Further places at which a container sees one of its volumes, or one folder or file of it.",
  entriesMax: 32,
  keys: volumeMountKeys,
  stored: field("template.container.volumeMounts", optional(listOf(Schema.Struct(storedFields(volumeMountKeys)), 32)), {
    omitted: [],
  }),
} satisfies WorkloadSection;

const noMounts = operatorsOnly("mounts of a node's folders");

const mountKeys = {
  source: {
    ...key(is.path, '"/srv/media"', null, "On the node."),
    stored: field("source", Path, { default: "" }),
    tenants: noMounts,
  },
  path: {
    ...key(is.path, '"/media"', null, "In the container or machine."),
    stored: field("path", Path, { default: "" }),
    tenants: noMounts,
  },
  read_only: {
    ...key(is.truth, "true", "false", "Refuses writes."),
    stored: field("readOnly", Schema.Boolean, { default: false }),
    tenants: noMounts,
  },
} satisfies WorkloadKeys;

export const mountsSection = {
  doc: "Folders of the node, shown in a container or a QEMU machine. Only nodes that have the folder bid.",
  entriesMax: 8,
  keys: mountKeys,
  stored: field("template.mounts", listOf(Schema.Struct(storedFields(mountKeys)), 8), { default: [] }),
} satisfies WorkloadSection;
