/** What happens to agents. An event's `level` is the feature level from which a cluster may write it. */
import * as Schema from "effect/Schema";
import { TokenId } from "../agent-token/commands.ts";
import { Sha256 } from "../agent-token/events.ts";
import { Profile } from "../../kernel/labels.ts";
import { levelFor } from "../../kernel/features.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, Index, listOf, matching, text, Timestamp } from "../../kernel/fields.ts";
import { reasonCharsMax } from "../member/events.ts";
import { foundDatabasesMax, volumeFaultsMax } from "./fault-limit.ts";
import { hostKeyPattern } from "./ssh-host-key.ts";

export const Reason = text(reasonCharsMax);
/** Orders an agent's receipts: the epoch of the view that it had, its boot, and a counter. */
export const Stamp = Schema.Struct({
  epoch: Schema.Struct({ generation: Index, index: Index }),
  boot: text(64),
  sequence: Index,
});
const Things = Schema.Array(text(200)).check(Schema.isMaxLength(100));

/** `created` tells the sink from an earlier one of its name. */
const LogSinkReport = Schema.Struct({
  name: text(32),
  created: Index,
  state: Schema.Literals(["current", "behind", "lagging"]),
  fault: Schema.NullOr(text(200)),
  hasGap: Schema.Boolean,
});
export type LogSinkReport = typeof LogSinkReport.Type;

/** A warning in the agent's log that still holds. `name` is the log's event. */
export const AgentWarning = Schema.Struct({ name: text(40), why: text(200) });
export type AgentWarning = typeof AgentWarning.Type;

/** A storage pool that is below its reserve, or has snapshots that have overflowed ("VOLUME@NAME"). `key`: see `snapshotPoolOf`. */
export const PoolFault = Schema.Struct({
  key: text(1_024),
  name: text(160),
  isLow: Schema.Boolean,
  lostSnapshots: Schema.Array(text(200)).check(Schema.isMaxLength(8)),
});
export type PoolFault = typeof PoolFault.Type;

export const IpAddress = matching(/^[\d.:a-f]{2,45}$/, "an IP address");

export const SshHostKey = matching(hostKeyPattern, "a public SSH host key, as TYPE BASE64");

/** What an agent says of itself. */
export const Report = Schema.Struct({
  version: text(64),
  /** The highest feature level that its build supports. */
  level: Index,
  /** How many things run on it. */
  running: Index,
  /** The first hundred things that run and are not in its view. */
  strays: Things,
  /** The first hundred things that need a higher feature level than it has. */
  refused: Things,
  /** Index of the entry that ordered the drain or shutdown which it carries out; null while it may carry work. */
  obeys: Schema.NullOr(Index),
  /** Present while the states of its things have not all been recorded in this generation. */
  partial: Schema.optionalKey(Schema.Literal(true)),
  /** It runs no singleton unless this watchdog is armed. `virtual`: a hypervisor or the kernel can pause it. */
  watchdog: Schema.optionalKey(Schema.Struct({ timeoutMs: between(1_000, 600_000), virtual: Schema.Boolean })),
  /** The IP address at which its workloads answer, unless that is loopback. */
  host: Schema.optionalKey(text(64)),
  /** The addresses besides `host` from which it connects to other nodes. */
  sources: Schema.optionalKey(Schema.Array(IpAddress).check(Schema.isMaxLength(8))),
  /** The UUID in its firmware, if it can read one. Fence devices are checked against it. */
  systemUuid: Schema.optionalKey(text(36)),
  /** If its host has an sshd. */
  ssh: Schema.optionalKey(Schema.Struct({ hostKey: SshHostKey, port: between(1, 65_535) })),
  /** Its build, and the kind of bundle that it needs. */
  release: Schema.optionalKey(Schema.Struct({ id: text(80), platform: text(64) })),
  warnings: Schema.optionalKey(Schema.Array(AgentWarning).check(Schema.isMaxLength(16))),
  poolFaults: Schema.optionalKey(Schema.Array(PoolFault).check(Schema.isMaxLength(8))),
  /** Whether the host has a bond, DRBD or an adapter (sites/facts). */
  hasFacts: Schema.optionalKey(Schema.Boolean),
  /** If it can keep DRBD volumes: the address at which it replicates, and the version of its kernel's module. */
  drbd: Schema.optionalKey(Schema.Struct({ address: IpAddress, version: text(32) })),
  /** Beside `drbd`. Other nodes say this in their bids, but a DRBD copy is planned without an auction. */
  lacksRestic: Schema.optionalKey(Schema.Literal(true)),
  /** In a cluster that was recovered: the first hundred volumes that a promotion or a restore has given it, and when. */
  promotions: Schema.optionalKey(
    Schema.Array(Schema.Struct({ volume: text(128), generation: Index, index: Index })).check(Schema.isMaxLength(100)),
  ),
  /** What its volumes hold. With more than 200, the fullest. */
  volumeUsage: Schema.optionalKey(
    Schema.Array(Schema.Struct({ volume: text(128), usedBytes: Index })).check(Schema.isMaxLength(200)),
  ),
  /** Why it cannot delete a volume or set it aside, or that a process has lost its way to one. */
  volumeFaults: Schema.optionalKey(listOf(Schema.Struct({ volume: text(128), why: text(500) }), volumeFaultsMax)),
  /** The databases in its volumes that its view lacks. Feature level 9. */
  foundDatabases: Schema.optionalKey(
    listOf(Schema.Struct({ volume: text(128), engine: text(16), version: text(16), path: text(1_024) }), foundDatabasesMax),
  ),
  /** The log sinks that are behind with this node's lines, or have missed some. */
  logSinks: Schema.optionalKey(listOf(LogSinkReport, 16)),
  /** The kernel's name of its host, which restic writes into its locks. */
  hostName: Schema.optionalKey(text(255)),
  /** The vendor has given notice that it takes this spot machine back. Feature level 9. */
  isReclaimed: Schema.optionalKey(Schema.Literal(true)),
});
export type Report = typeof Report.Type;

/** What a backup keeps of an agent. `key` is null for one that is only expected, and `profile` holds its class, pool, labels and limits. */
export const Desired = Schema.Struct({
  key: Schema.NullOr(Sha256),
  profile: Profile,
  duty: Schema.Literals(["on-duty", "drained", "gone"]),
  reason: Reason,
  revoked: Schema.Boolean,
});
export type Desired = typeof Desired.Type;

/** The cluster's provider is to make a node of this name. */
export const AgentExpected = defineEvent({ type: "AgentExpected", fields: {} });
/** `key`: SHA-256 of its public key (DER). `address`: the IP address that it came from. */
export const AgentJoined = defineEvent({
  type: "AgentJoined",
  fields: {
    key: Sha256,
    token: TokenId,
    profile: Profile,
    address: text(64),
    /** The name had a row before. Only with the feature `reusedNames`. */
    reusesName: Schema.optionalKey(Schema.Literal(true)),
  },
});
/** In the entry of its join or restore. Nothing undoes it: the host has to leave and join again. */
export const AgentLimitedToObserving = defineEvent({ type: "AgentLimitedToObserving", fields: {} });
export const AgentRestored = defineEvent({ type: "AgentRestored", fields: Desired.fields });
export const AgentReported = defineEvent({ type: "AgentReported", fields: { stamp: Stamp, state: Report } });
/** The lease of the boot or host that had the name before has run out. */
export const AgentHandedOver = defineEvent({ type: "AgentHandedOver", fields: {} });
/** Its first receipt has come, which puts it on duty. */
export const AgentAdmitted = defineEvent({ type: "AgentAdmitted", fields: {} });
export const AgentLabelled = defineEvent({ type: "AgentLabelled", fields: { profile: Profile } });
/** `evacuates`: it goes on carrying work while its instances are moved away, until `AgentEvacuated`. */
export const AgentDrainStarted = defineEvent({
  type: "AgentDrainStarted",
  fields: { reason: Reason, evacuates: Schema.optionalKey(Schema.Boolean) },
});
/** At this time its evacuation ends, and the agent stops what still runs. */
export const AgentDrainLimited = defineEvent({ type: "AgentDrainLimited", fields: { deadline: Timestamp } });
/** Its drain is to move its volumes to other nodes. A repeated order tries again those that an earlier one has left. */
export const AgentVolumeMovesOrdered = defineEvent({
  type: "AgentVolumeMovesOrdered",
  level: levelFor("drainedVolumes"),
  fields: {},
});
/** Its drain goes on, and leaves the remaining volumes in place. */
export const AgentVolumeMovesCancelled = defineEvent({
  type: "AgentVolumeMovesCancelled",
  level: levelFor("drainedVolumes"),
  fields: {},
});
export const AgentEvacuated = defineEvent({ type: "AgentEvacuated", fields: {} });
export const AgentDrained = defineEvent({ type: "AgentDrained", fields: {} });
export const AgentDrainCancelled = defineEvent({ type: "AgentDrainCancelled", fields: {} });
export const AgentShutdownStarted = defineEvent({
  type: "AgentShutdownStarted",
  fields: { forced: Schema.Boolean, reason: Reason },
});
/** `confirmed`: it said itself that nothing runs on it. */
export const AgentLeft = defineEvent({ type: "AgentLeft", fields: { confirmed: Schema.Boolean } });
export const AgentRevoked = defineEvent({ type: "AgentRevoked", fields: { reason: Reason } });
export const AgentForgotten = defineEvent({ type: "AgentForgotten", fields: {} });
export const AgentSuspected = defineEvent({ type: "AgentSuspected", fields: {} });
/** It holds no lease, and gets none before it has returned. */
export const AgentLost = defineEvent({ type: "AgentLost", fields: {} });
/** Until it returns, its work with `failover` may start elsewhere without a proven fence. */
export const AgentFailoverAllowed = defineEvent({ type: "AgentFailoverAllowed", fields: {} });
export const AgentReturned = defineEvent({ type: "AgentReturned", fields: {} });

/** `target` is a package, a file, or a service in words. */
export const FixSteps = listOf(Schema.Struct({ action: Schema.Literals(["install", "write", "enable"]), target: text(200) }), 64);
/** An admin has ordered `aether node check --fix`. It changes no row: the next check shows what came of it. */
export const HostFixOrdered = defineEvent({ type: "HostFixOrdered", fields: { steps: FixSteps } });

export const agentEvents = [
  AgentExpected,
  AgentJoined,
  AgentLimitedToObserving,
  AgentRestored,
  AgentReported,
  AgentHandedOver,
  AgentAdmitted,
  AgentLabelled,
  AgentDrainStarted,
  AgentDrainLimited,
  AgentVolumeMovesOrdered,
  AgentVolumeMovesCancelled,
  AgentEvacuated,
  AgentDrained,
  AgentDrainCancelled,
  AgentShutdownStarted,
  AgentLeft,
  AgentRevoked,
  AgentForgotten,
  AgentSuspected,
  AgentLost,
  AgentFailoverAllowed,
  AgentReturned,
  HostFixOrdered,
];
export type AgentEvent = EventOf<(typeof agentEvents)[number]>;
