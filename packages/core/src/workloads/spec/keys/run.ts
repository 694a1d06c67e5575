/** The keys that say what runs, and where. They stand above the first section of a workload file. */
import * as Schema from "effect/Schema";
import { key } from "../../../config/toml/keys.ts";
import { between, listOf, matching, text } from "../../../kernel/fields.ts";
import { GroupName, LabelKey, Labels } from "../../../kernel/labels.ts";
import { privateField } from "../../../kernel/private-fields.ts";
import {
  convertedByCode,
  field,
  free,
  holdsSecrets,
  notStored,
  operatorsByRule,
  operatorsOnly,
  optional,
  partOf,
  pinnedField,
  withinPolicy,
  type WorkloadKeys,
} from "./declaration.ts";
import {
  ArtifactFile,
  Bytes,
  ContainerImage,
  dayMs,
  Kind,
  Name,
  replicasMax,
  Schedule,
  SecretReaction,
  UsedId,
  UsedName,
  User,
  Words,
  WorkloadType,
} from "./stored-values.ts";
import * as is from "./values.ts";

const ServiceNames = listOf(UsedId, 32);
const withoutRepeats = (names: readonly string[]): readonly string[] => [...new Set(names)];

const Processor = matching(/^[a-z0-9]{1,16}$/, "a processor such as amd64 or arm64");

export const runKeys = {
  name: {
    ...key(is.name, '"web"', "the file's name", "A file with the name of an existing workload updates it."),
    stored: notStored,
    tenants: free,
  },
  kind: {
    ...key(
      is.oneOf(Kind),
      '"container"',
      "vm with a machine's key, container with `image` or `[build]`, else process",
      "How it runs.",
    ),
    stored: field("template.kind", Kind),
    tenants: withinPolicy(),
  },
  type: {
    ...key(
      is.oneOf(WorkloadType),
      '"job"',
      "job with `schedule`, else service",
      "A service keeps running, a daemon runs on every matching node, and a job runs to its end.",
    ),
    stored: field("type", WorkloadType),
    tenants: free,
  },
  /** An empty command stands for the image's own, or for the artifact itself. */
  command: {
    ...key(is.command, '["node", "server.js"]', "the artifact, or the image's own", "One text is run by `/bin/sh -c`."),
    stored: field("template.command", Words, { default: [] }),
    tenants: free,
  },
  user: {
    ...key(is.user, '"www-data"', "its application's own, or the image's", "The user of a process or container."),
    stored: field("template.user", optional(User)),
    tenants: operatorsByRule("of a process"),
  },
  artifact: {
    ...key(
      is.location,
      '"./app.jar"',
      "none",
      "A file, [folder or archive](../guides/workloads/artifacts.md#folders-and-archives) that a process finds in its working folder.",
    ),
    stored: pinnedField("template.artifact", optional(ArtifactFile)),
    tenants: free,
  },
  unpack: {
    ...key(
      is.truth,
      "false",
      "true for a folder, and for an archive that the workload does not handle itself",
      "Whether the node unpacks the artifact.",
    ),
    stored: field("template.unpack", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
  },
  /** The stored image is an artifact (an OCI archive or a disk image), or "host/repository@sha256:…". */
  image: {
    ...key(is.location, '"./web.tar"', "none", "A container's OCI archive or registry tag, or a machine's disk image."),
    stored: pinnedField("template.image", optional(ContainerImage)),
    tenants: free,
  },
  processors: {
    ...key(
      is.value(listOf(Processor, 16), "a list of processors such as amd64 and arm64"),
      '["amd64"]',
      "any",
      "It runs only on a node with one of these [processors](../guides/workloads/container-images.md#processors).",
    ),
    stored: field("template.processors", optional(listOf(Processor, 16)), { omitted: [] }),
    tenants: free,
  },
  cpu: {
    ...key(is.cores, "2", "`0.5`; 1 for a vm", "Cores reserved for each instance. Without `cpu_limit` also its limit."),
    stored: field("template.resources.cpuMillis", between(0, 10_000_000)),
    tenants: withinPolicy("above 0"),
  },
  memory: {
    ...key(
      is.size(4),
      '"1GiB"',
      '`"256MiB"`; 512MiB for a vm',
      "Memory reserved for each instance. Without `memory_limit` also its limit.",
    ),
    stored: field("template.resources.memoryBytes", Bytes),
    tenants: withinPolicy("above 0"),
  },
  cpu_limit: {
    ...key(is.orNone(is.cores), "4", "as `cpu`", "The most cores that it may use while they are idle. Not for a vm or a tenant."),
    stored: field("template.cpuLimitMillis", optional(between(0, 10_000_000))),
    tenants: operatorsOnly("cpu_limit, which no quota counts"),
  },
  memory_limit: {
    ...key(
      is.orNone(is.size(4)),
      '"4GiB"',
      "as `memory`",
      "The most memory that it may use while that is free. Not for a vm or a tenant.",
    ),
    stored: field("template.memoryLimitBytes", optional(Bytes)),
    tenants: operatorsOnly("memory_limit, which no quota counts"),
  },
  disk: {
    ...key(
      is.size(0),
      '"10GiB"',
      '`"0B"`',
      "Disk space reserved for each instance, besides its volumes. For a machine, the size of its root disk: 10 GiB if that is kept.",
    ),
    stored: field("template.resources.diskBytes", Bytes, { default: 0 }),
    tenants: free,
  },
  replicas: {
    ...key(is.whole(0, replicasMax), "3", "`1`", "How many instances run. Not for a daemon. You can also write `instances`."),
    stored: field("replicas", between(0, replicasMax), { default: 1 }),
    tenants: free,
  },
  schedule: {
    ...key(is.schedule, '"30 2 * * *"', "it runs once", "When a job runs: see [schedules](#schedules)."),
    stored: convertedByCode("schedule", optional(Schedule)),
    tenants: free,
  },
  time_zone: {
    ...key(is.textValue(64), '"Europe/Berlin"', "UTC", "The schedule's time zone, by its IANA name."),
    stored: partOf("schedule.timeZone"),
    tenants: free,
  },
  /** The time counts from the run's first start. */
  timeout: {
    ...key(is.duration(1_000, 14 * 86_400_000), '"30m"', "none", "A job's run is then stopped, and has failed."),
    stored: field("template.timeoutMs", optional(between(1_000, 14 * dayMs))),
    tenants: free,
  },
  singleton: {
    ...key(is.truth, "true", "`false`", "Never runs twice at a time."),
    stored: field("template.singleton", Schema.Boolean),
    tenants: free,
  },
  /** Without the field the leader chooses, and names "run" in the node's view. */
  when_cut_off: {
    ...key(
      is.choice("stop", "run"),
      '"run"',
      "as the pool says",
      "What a singleton does [without members](../guides/fencing/cut-off.md).",
    ),
    stored: field("template.whenCutOff", optional(Schema.Literals(["stop", "run"]))),
    tenants: withinPolicy('as "run" needs the grant of stay'),
  },
  failover: {
    ...key(
      is.zeroOrDuration(120_000, 86_400_000),
      '"5m"',
      "it waits for a fence",
      '[Leaves a lost node by itself](../guides/fencing/failover.md), and may lose the writes of so long. `"0s"` is for PostgreSQL.',
    ),
    stored: field("template.failoverMs", optional(Schema.Union([Schema.Literal(0), between(120_000, 86_400_000)]))),
    tenants: free,
  },
  stay: {
    ...key(
      is.truth,
      "true",
      "`false`",
      "Never moves, and runs without members: see [edge sites](../guides/cluster/edge-sites.md).",
    ),
    stored: field("template.stay", optional(Schema.Literal(true)), { omitted: false }),
    tenants: withinPolicy(),
  },
  shared_mounts: {
    ...key(
      is.truth,
      "true",
      "an instance that can write to a mounted folder keeps its node, and is replaced in place",
      "Its [`[[mounts]]`](#mounts) show the same files on every node, as on NFS, and several instances may write there at once.",
    ),
    stored: field("sharedMounts", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
    feature: "sharedMounts",
  },
  uses: {
    ...key(
      is.names(UsedName, 32),
      '["db"]',
      "none",
      "Services that it reaches at their [lasting addresses](../guides/delivery/names.md#lasting-addresses). " +
        "`shop/db` is the `db` of `shop`, and `db-primary` a [role](../guides/delivery/roles.md) of `db`.",
    ),
    stored: field("template.uses", optional(ServiceNames), { omitted: [], toStored: withoutRepeats }),
    tenants: free,
  },
  /** An empty list is stored, because it means something: a start waits for no service. */
  wait_for: {
    ...key(
      is.names(UsedName, 32),
      '["db"]',
      "all of `uses`, for up to 30 s",
      "Those of `uses` that must have a ready instance before a start: for up to 10 minutes at the first, then 30 s. " +
        "With `networks` or `peer_group`, also other services.",
    ),
    stored: field("template.waitFor", optional(ServiceNames), { toStored: withoutRepeats }),
    tenants: free,
  },
  host_aliases: {
    ...key(
      is.textTable(UsedName, "a table of names of services"),
      '{ db = "shop-db" }',
      "none",
      "Further host names for services of `uses`.",
    ),
    stored: field("template.hostAliases", optional(Schema.Record(Schema.String, UsedId)), { omitted: {} }),
    tenants: free,
  },
  dns: {
    ...key(
      is.truth,
      "false",
      "`true`",
      "Whether it gets [the cluster's resolver](../guides/delivery/names.md) in place of the node's.",
    ),
    stored: field("template.dns", optional(Schema.Literal(false)), { omitted: true }),
    tenants: free,
  },
  own_network: {
    ...key(
      is.truth,
      "true",
      "`false`",
      "Gives a process an interface of its own in the private network. It then cannot reach the node's loopback. " +
        "A tenant's process has one without asking.",
    ),
    stored: field("template.ownNetwork", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
  },
  internet: {
    ...key(is.truth, "false", "`true`", "Whether it reaches anything outside the private network. False implies `own_network`."),
    stored: field("template.internet", optional(Schema.Literal(false)), { omitted: true }),
    tenants: free,
  },
  cloud_metadata: {
    ...key(
      is.truth,
      "true",
      "`false`",
      "Whether it reaches [the cloud's metadata service](../guides/workloads/cloud-metadata.md), and so gets its machine's credentials.",
    ),
    stored: field("template.cloudMetadata", optional(Schema.Literal(true)), { omitted: false }),
    tenants: operatorsOnly("a cloud's metadata service"),
    feature: "cloudMetadata",
  },
  scrapes_metrics: {
    ...key(
      is.truth,
      "true",
      "`false`",
      "Whether it reaches [the metrics ports](../guides/monitoring/workload-metrics.md) of all workloads. A tenant's reaches those of its tenant.",
    ),
    stored: field("template.scrapesMetrics", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
  },
  /** It is outside the template, so that a change replaces no instance. */
  shared_with: {
    ...key(
      is.names(Name, 64),
      '["shop"]',
      "none",
      "Other tenants whose workloads may name it in `uses`, in the private network.",
    ),
    stored: field("sharedWith", optional(listOf(Name, 64)), { omitted: [], toStored: withoutRepeats }),
    tenants: free,
  },
  environment: {
    ...key(is.variables, '{ LOG_LEVEL = "info" }', "none", "Environment variables."),
    ...holdsSecrets,
    stored: field("template.environment", Schema.Record(Schema.String, privateField("text", text(32_768))), { default: {} }),
    tenants: free,
  },
  /** The reader adds the variables of these files to `environment`. */
  env_file: {
    ...key(is.locations, '".env"', "none", "[Files of variables](#env-files) on your computer. `environment` wins."),
    stored: notStored,
    tenants: free,
  },
  on_secret_change: {
    ...key(
      is.oneOf(SecretReaction),
      '"SIGHUP"',
      "restart",
      "What a [changed secret](../guides/workloads/secrets.md#when-a-secret-changes) does to running instances.",
    ),
    stored: field("onSecretChange", optional(SecretReaction)),
    tenants: free,
  },
  labels: {
    ...key(is.labels, '{ team = "shop" }', "none", "Your own notes on the workload."),
    stored: field("labels", Labels, { default: {} }),
    tenants: free,
  },
} satisfies WorkloadKeys;

export const placingKeys = {
  pool: {
    ...key(is.group, '"batch"', '`"default"`', "Only nodes of this pool are asked."),
    stored: field("constraints.pool", GroupName, { default: "default" }),
    tenants: withinPolicy(),
  },
  failure_domain: {
    ...key(is.group, '"room-2"', "any", "Only nodes whose label `failure-domain` has this value are asked."),
    stored: partOf("constraints.labels.failure-domain"),
    tenants: free,
  },
  spread: {
    ...key(
      is.value(LabelKey, "node, or the key of a node label"),
      '"rack"',
      "by node, for a service",
      "Instances go to the node, or the label's value, that has fewest of them.",
    ),
    stored: field("spread.by", LabelKey),
    tenants: free,
  },
  spread_strict: {
    ...key(is.truth, "true", "`false`", "An instance waits rather than share its node, or its value of `spread`."),
    stored: field("spread.strict", Schema.Boolean),
    tenants: free,
  },
  priority: {
    ...key(is.whole(0, 100), "80", "`50`", "Higher ones are placed first, and preempt where the pool allows it."),
    stored: field("priority", between(0, 100), { default: 50 }),
    tenants: withinPolicy(),
  },
  tenant: {
    ...key(is.name, '"shop"', "none", "Whose quota it counts against."),
    stored: field("tenant", optional(Name)),
    tenants: operatorsByRule("if it names another"),
  },
  max_unavailable: {
    ...key(
      is.whole(1, replicasMax),
      "2",
      "`1`",
      "How many instances an update, restart or drain may have down. Host rollouts keep to a daemon's only if it is written.",
    ),
    stored: field("maxUnavailable", between(1, replicasMax), { default: 1 }),
    tenants: free,
  },
} satisfies WorkloadKeys;
