/** The events of placements. A placement is one assignment of an instance to a node. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, Index, listOf, NodeName, text, Timestamp } from "../../kernel/fields.ts";
import { ContainerImage, ReloadSignal, WorkloadType } from "../spec/keys/stored-values.ts";
import { pluggedDisksMax } from "./machine-record.ts";
import { Digest, Name, Resources, VolumeStorage } from "../spec/spec.ts";
import { peersMax } from "../spec/peers.ts";
import { LastLines, peerHookFields, PlacementReport } from "./report.ts";
import { furtherNicsMax } from "../spec/bounds.ts";
import { FoundAddress, Nic } from "../network/nic.ts";
import { levelFor } from "../../kernel/features.ts";

const optional = Schema.optionalKey;

/** `Plug` explains the numbers. `unplug`: it is to be taken out, with `force` although the guest has it mounted. */
const diskFields = {
  volume: Name,
  slot: between(1, pluggedDisksMax),
  generation: Index,
  unplug: optional(Schema.Literals(["ask", "force"])),
};
const PluggedDisk = Schema.Struct({ ...diskFields, index: Index });
export type PluggedDisk = typeof PluggedDisk.Type;
const Rebound = Schema.Struct({ volume: text(200), storage: VolumeStorage });

/** The id names the workload and the slot: an instance's number or, for a daemon, its node. Fields that most placements lack are left out. */
export const madeFields = {
  node: NodeName,
  /** The incarnation of the node's agent, so that another host of that name does not get the placement. */
  incarnation: Index,
  /** The number of its auction among those of this log entry. */
  n: Index,
  /** Counts the placements of the instance. */
  serial: Index,
  /** The revision counts changes of the workload's template. The run counts its reasons to run again, such as a restart or a due time. */
  revision: Index,
  run: Index,
  workloadType: WorkloadType,
  /** `units` is the room that it takes in its node's view. */
  reservation: Schema.Struct({ ...Resources.fields, balloonBytes: Index, units: Index }),
  /** The cluster's generation when it was made. Default 1. */
  generation: optional(Index),
  /** Fixed ports of the node, such as "80/tcp". */
  ports: optional(Schema.Array(Schema.String)),
  /** Its instance gets no other placement until this one has ended. */
  exclusive: optional(Schema.Literal(true)),
  singleton: optional(Schema.Literal(true)),
  stay: optional(Schema.Literal(true)),
  /** Of a singleton. `run`: it outlasts its node's lease. */
  whenCutOff: optional(Schema.Literals(["stop", "run"])),
  /** The feature level that an agent needs for its template. Absent if every agent can run it. */
  level: optional(Index),
  /** How many placements of the instance were refused in a row before it. */
  refusals: optional(Index),
  dueAt: optional(Timestamp),
  tenant: optional(Name),
  vlan: optional(Index),
  /** Of a bridged machine. */
  nic: optional(Nic),
  /** Of a machine with `[[nics]]`, in their order. */
  furtherNics: optional(listOf(Nic, furtherNicsMax)),
  /** So many revisions of its workload wait for its next restart. A migration passes this on. */
  deferredRevisions: optional(Index),
  /** It continues a guest that has migrated live. */
  arrival: optional(Schema.Struct({ migration: text(8), wasReady: Schema.Boolean })),
  /** The standalone volumes that its machine may have open. */
  disks: optional(listOf(PluggedDisk, pluggedDisksMax)),
  /** It is exclusive only while it has such disks. */
  exclusiveForDisks: optional(Schema.Literal(true)),
  /** Its volumes that migrations have taken from the storage which its template names. */
  rebound: optional(Schema.Array(Rebound)),
  /** The ended placements on its node whose own files it starts with, newest first. Level 9. */
  takesFilesOf: optional(Schema.Array(text(200))),
  /** The user id of its process, and the application that has it: see process-user.ts. Level 9. */
  processUser: optional(Schema.Struct({ id: Index, application: optional(Name), isBorrowed: optional(Schema.Literal(true)) })),
};
export const PlacementMade = defineEvent({ type: "PlacementMade", fields: madeFields });

export const StopReason = Schema.Literals(["unwanted", "updated", "moved", "replaced", "preempted"]);
export type StopReason = typeof StopReason.Type;

export const PlacementReported = defineEvent({
  type: "PlacementReported",
  fields: { stamp: Stamp, state: PlacementReport },
});
/** `by`: the workload that preempts it. */
export const PlacementStopOrdered = defineEvent({
  type: "PlacementStopOrdered",
  fields: { reason: StopReason, by: optional(Name) },
});
/** Its data is about to move. The scheduler stops it once the entrances hold its requests. */
export const PlacementStopRequested = defineEvent({
  type: "PlacementStopRequested",
  level: levelFor("heldRequests"),
  fields: {},
});
export const PlacementRestartOrdered = defineEvent({ type: "PlacementRestartOrdered", fields: { run: Index } });
/** A secret in its files was changed at `at`. Its node rewrites them, and signals it. */
export const PlacementSecretsChanged = defineEvent({
  type: "PlacementSecretsChanged",
  fields: { at: Timestamp, signal: ReloadSignal },
});
/** The leader has accepted the address that the node has found for a bridged machine. Null: it has none any more. */
export const PlacementAddressFound = defineEvent({
  type: "PlacementAddressFound",
  fields: { found: Schema.NullOr(FoundAddress) },
});
/** No rule writes it, since successors load what an update needs. Stored logs may hold it. */
export const PlacementPreloadOrdered = defineEvent({
  type: "PlacementPreloadOrdered",
  fields: { revision: Index, artifacts: Schema.Array(Digest), image: optional(ContainerImage) },
});
export const PlacementMoveRequested = defineEvent({ type: "PlacementMoveRequested", fields: {} });
/** Its node is lost, and its instance goes on elsewhere with new volumes. So it is not exclusive any more. */
export const PlacementVolumesLeft = defineEvent({ type: "PlacementVolumesLeft", level: levelFor("emptyVolumes"), fields: {} });
/** It has finished, and its instance is to run again. */
export const PlacementRetired = defineEvent({ type: "PlacementRetired", fields: {} });
/** Its node was shut down or replaced, and holds no lease. `because`: an operator's statement that the host is off. */
export const PlacementAbandoned = defineEvent({ type: "PlacementAbandoned", fields: { because: optional(text(500)) } });
/** The fence of its node is proven. */
export const PlacementFenced = defineEvent({ type: "PlacementFenced", fields: {} });
export const PlacementForgotten = defineEvent({ type: "PlacementForgotten", fields: {} });

/** Its guest has migrated, and runs on as another placement. It has stopped for good, without a receipt. */
export const PlacementMigrated = defineEvent({ type: "PlacementMigrated", fields: { to: NodeName } });
/** Its guest runs on where it was. `failures` counts those that bring its node's drain closer to stopping it. */
export const PlacementMigrationFailed = defineEvent({
  type: "PlacementMigrationFailed",
  fields: { why: text(500), failures: Index },
});

/** Its node is to plug the volume into the machine, or to take it out. It replaces an earlier order for that volume. */
export const PlacementDiskOrdered = defineEvent({ type: "PlacementDiskOrdered", fields: diskFields });
/** Its node has closed the volume. */
export const PlacementDiskReleased = defineEvent({ type: "PlacementDiskReleased", fields: { volume: Name } });
/** Its machine goes on with the disk's copy on this storage. */
export const PlacementVolumeRebound = defineEvent({ type: "PlacementVolumeRebound", fields: Rebound.fields });

/**
 * Its template is that of the workload's newest revision again, or its node can make it so. So it counts as that revision and run, without a
 * restart.
 */
export const PlacementCarriedOver = defineEvent({
  type: "PlacementCarriedOver",
  fields: { revision: Index, run: Index },
});

/** It runs on with its revision, and counts as this run. The workload's `revisions` later ones take effect with its next restart. */
export const PlacementUpdateDeferred = defineEvent({
  type: "PlacementUpdateDeferred",
  fields: { revisions: Index, run: Index },
});

/** It has crashed, or was stopped without being ready, and its log ended with these lines. They replace those of an earlier failure. */
export const PlacementLinesKept = defineEvent({ type: "PlacementLinesKept", fields: { lines: LastLines } });

const Admission = Schema.Struct({
  /** The instances that its lists of peers name. */
  slots: listOf(Index, peersMax),
  isFounder: Schema.Boolean,
  /** It is to run this hook for another instance, until that has passed. */
  hook: optional(Schema.Struct(peerHookFields)),
});
export type Admission = typeof Admission.Type;

/** Of a service with `[peers]`: its program may start. The event is repeated when the group changes, and restarts nothing. */
export const PlacementAdmitted = defineEvent({ type: "PlacementAdmitted", fields: { admission: Admission } });

/** It has ended, and no later placement is to get its own files, so its node deletes them. */
export const PlacementFilesReleased = defineEvent({
  type: "PlacementFilesReleased",
  level: levelFor("keptRootDisks"),
  fields: {},
});

export const placementEvents = [
  PlacementMade,
  PlacementReported,
  PlacementStopOrdered,
  PlacementRestartOrdered,
  PlacementSecretsChanged,
  PlacementAddressFound,
  PlacementPreloadOrdered,
  PlacementMoveRequested,
  PlacementRetired,
  PlacementVolumesLeft,
  PlacementAbandoned,
  PlacementFenced,
  PlacementForgotten,
  PlacementMigrated,
  PlacementMigrationFailed,
  PlacementDiskOrdered,
  PlacementDiskReleased,
  PlacementVolumeRebound,
  PlacementCarriedOver,
  PlacementUpdateDeferred,
  PlacementLinesKept,
  PlacementAdmitted,
  PlacementFilesReleased,
  PlacementStopRequested,
];
export type PlacementEvent = EventOf<(typeof placementEvents)[number]>;
