/** Workloads as the API shows them. */
import * as Schema from "effect/Schema";
import { Tally } from "../auction/events.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import { Exit, Health, PowerCuts } from "../placement/report.ts";
import { phases } from "../placement/transitions.ts";
import { Kind, WorkloadType } from "../spec/keys/stored-values.ts";
import { WorkloadSpec } from "../spec/spec.ts";
import { NicShown } from "../network/show.ts";
import { ListedFindings } from "../../kernel/finding-shapes.ts";

const Text = Schema.String;
const TextOrNull = Schema.NullOr(Text);

const KeptData = Schema.Struct({ volume: Text, volumeName: Schema.optionalKey(Text), snapshot: Text, keptUntil: Count });
export type KeptData = typeof KeptData.Type;

/** `leftBehind`: the data that restores have kept, and that a migration would not take along. It is absent if there is none. */
export const leftBehindFields = { leftBehind: Schema.optionalKey(Schema.Array(KeptData)) };

export const InstanceShown = named(
  "WorkloadInstance",
  Schema.Struct({
    /** "web.0". While an instance moves, two placements have its name. */
    name: Text,
    /** "shop/web.0", for an instance of an application. */
    fullName: Schema.optionalKey(Text),
    placement: Text,
    workload: Text,
    node: Text,
    /** `placed`: no receipt yet. `unknown`: its node is lost. `abandoned`: its node is gone without a receipt. */
    state: Schema.Literals(["placed", ...phases, "unknown", "abandoned", "fenced"]),
    health: Health,
    ready: Schema.Boolean,
    /** The roles whose checks it passes on its own node. Absent if it has none. */
    roles: Schema.optionalKey(Schema.Array(Text)),
    /** Of its first port: a URL for http and https, else "host:port". Of a bridged machine without ports: its IP address. */
    address: TextOrNull,
    addresses: Schema.Record(Text, Text),
    /** Of a bridged machine. */
    nic: Schema.optionalKey(NicShown),
    furtherNics: Schema.optionalKey(Schema.Array(NicShown)),
    /** Of a machine that was killed because it had not shut down. */
    powerCuts: Schema.optionalKey(PowerCuts),
    /** It runs an earlier revision until its next restart. */
    isUpdateDeferred: Schema.optionalKey(Schema.Literal(true)),
    /** The revision counts changes of the workload's template, and the run its reasons to run again, such as a restart. */
    revision: Count,
    run: Count,
    restarts: Count,
    exit: Schema.NullOr(Exit),
    message: Text,
    /** The limits that its node cannot enforce. */
    unenforced: Schema.Array(Text),
    /** Of a singleton that has not ended: what it does without members, and what it would do after a restart if that differs. */
    whenCutOff: Schema.optionalKey(Schema.Literals(["stop", "run"])),
    whenCutOffAfterRestart: Schema.optionalKey(Schema.Literals(["stop", "run"])),
    /** Of a machine that has not ended: the operation that migrates it, why it cannot migrate, and why its last migration has failed. */
    migration: Schema.optionalKey(
      Schema.Struct({
        operation: TextOrNull,
        blocker: TextOrNull,
        fault: TextOrNull,
        /** A drain that cannot migrate it waits, and does not stop it. */
        holdsUpDrain: Schema.Boolean,
        /** Of a root disk that is no volume, if a drain cannot migrate the machine. `kept`: the drain waits, or the node keeps the disk. */
        rootDisk: Schema.optionalKey(Schema.Literals(["kept", "lost"])),
        ...leftBehindFields,
      }),
    ),
    auction: Text,
    placedAt: Count,
    /** When its state last changed. */
    since: Count,
  }),
);
export type InstanceShown = typeof InstanceShown.Type;

export const Waiting = Schema.Struct({
  instances: Count,
  /** `text` is for people: "memory: 3 nodes short by 1.2 GiB". */
  reasons: Schema.Array(Schema.Struct({ ...Tally.fields, text: Text })),
  /** The auction that found these reasons. */
  auction: TextOrNull,
  /** When it is tried again, in words. */
  retry: Text,
});
export type Waiting = typeof Waiting.Type;

const summary = {
  name: Text,
  /**
   * `running`: all instances are ready, on this revision and run. `starting`: on the way there. `degraded`: one restarts, has failed or is
   * unknown. `waiting`: one has no node. `scheduled`: a job between two due times.
   */
  state: Schema.Literals([
    "starting",
    "running",
    "degraded",
    "waiting",
    "scheduled",
    "succeeded",
    "failed",
    "stopping",
    "stopped",
    "removed",
  ]),
  kind: Kind,
  type: WorkloadType,
  tenant: TextOrNull,
  /** Of which it is a release or a job. */
  application: Schema.optionalKey(Text),
  /** Of a release or a job, such as `shop/web-r3`. */
  fullName: Schema.optionalKey(Text),
  labels: Schema.Record(Text, Text),
  /** The node and the address of the first ready instance, or else of the first one. */
  node: TextOrNull,
  address: TextOrNull,
  /** Only the cluster's nodes reach `address`. Not set for an address on loopback. */
  isAddressPrivate: Schema.optionalKey(Schema.Literal(true)),
  ready: Count,
  desired: Count,
  /** The instances that a person has stopped one by one, such as "web.2". `desired` does not count them. Absent if there are none. */
  stoppedInstances: Schema.optionalKey(Schema.Array(Text)),
  revision: Count,
  run: Count,
  /** Of a job's last run; null until that has ended. */
  outcome: Schema.NullOr(Schema.Literals(["succeeded", "failed"])),
  nextRunAt: Schema.NullOr(Count),
  /** A due time that has passed while the previous run has not ended. */
  overdueSince: Schema.optionalKey(Count),
  findings: Schema.optionalKey(ListedFindings),
  /** When an operator last changed it. */
  since: Count,
  waiting: Schema.NullOr(Waiting),
};

export const WorkloadSummary = named("WorkloadSummary", Schema.Struct(summary));
export type WorkloadSummary = typeof WorkloadSummary.Type;

export const volumeFields = {
  id: Text,
  node: Text,
  driver: Text,
  sizeBytes: Count,
  deleting: Schema.Boolean,
  /** Why a node cannot delete it or set it aside, or that a process writes beside it. */
  fault: Schema.optionalKey(Text),
};

export const WorkloadShown = named(
  "Workload",
  Schema.Struct({
    ...summary,
    version: Count,
    spec: WorkloadSpec,
    /** Of a release whose service has a `min_available`. */
    minAvailable: Schema.optionalKey(Count),
    /** Who has applied it with an owner's name. */
    owner: Schema.optionalKey(Text),
    /** Those that hold a reservation, and those that have finished this run. */
    instances: Schema.Array(InstanceShown),
    /** Other placements that have ended, newest first. Their nodes still have their logs. */
    earlier: Schema.Array(InstanceShown),
    /** The root disks that are no volumes, and that their nodes keep all the same. No backup has them. */
    rootDisks: Schema.optionalKey(Schema.Array(Schema.Struct({ instance: Schema.String, node: Schema.String }))),
    volumes: Schema.Array(
      Schema.Struct({
        ...volumeFields,
        fullName: Schema.optionalKey(Text),
        /** It has a synchronous copy on another node, where its instance can go on. */
        hasCurrentCopy: Schema.optionalKey(Schema.Literal(true)),
        /** The names of the snapshots that stay on its node when another copy becomes the primary. */
        stayingSnapshots: Schema.optionalKey(Schema.Array(Text)),
      }),
    ),
    /** The names of the secrets that its instances get, if there are any. */
    secrets: Schema.optionalKey(Schema.Array(Text)),
    /** Standalone volumes that are attached to its machines, if there are any. */
    attachedVolumes: Schema.optionalKey(Schema.Array(Schema.Struct({ id: Text, instance: Text }))),
  }),
);
export type WorkloadShown = typeof WorkloadShown.Type;
