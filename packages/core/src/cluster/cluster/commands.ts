/** What can be asked of the cluster. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import {
  Address,
  ClusterId,
  ClusterName,
  Index,
  Json,
  MemberId,
  NodeName,
  ProviderName,
  Size,
  Timestamp,
} from "../../kernel/fields.ts";
import { consentFields } from "../consent/commands.ts";
import { sizeMax } from "../../kernel/grammar.ts";
import { checkpoint, leader, refusal } from "./events.ts";

const operator = { roles: ["operator"], id: ClusterName } as const;
const member = { roles: ["member"], id: ClusterName } as const;

/** The most kinds of refused access that one command reports. */
export const refusalsMax = 65;

const FirstMember = Schema.Struct({ name: NodeName, member: MemberId, address: Address });
const FirstMembers = Schema.Array(FirstMember).check(
  Schema.isMinLength(1, { expected: `1 to ${sizeMax} members` }),
  Schema.isMaxLength(sizeMax, { expected: `1 to ${sizeMax} members` }),
);
const Refusals = Schema.Array(Schema.Struct(refusal)).check(
  Schema.isMaxLength(refusalsMax, { expected: `at most ${refusalsMax} kinds` }),
);

/** The same cluster again: nothing changes. Refused: `conflict` (another cluster lives here), `invalid` members. */
export const InitialiseCluster = defineCommand({
  ...operator,
  type: "InitialiseCluster",
  fields: { clusterId: ClusterId, size: Size, provider: ProviderName, configuration: Json, members: FirstMembers },
});
/** Refused: `not_ready` while a node is not on duty. */
export const MarkClusterReady = defineCommand({ ...operator, type: "MarkClusterReady", fields: {} });
/**
 * `replaces`: the row's `configurationIndex` that it was decided on, 0 while there is none. Refused: `stale` when it is another by now,
 * `conflict` for a key that cannot change, `not_ready` while a machine is being made, `invalid`.
 */
export const ConfigureCluster = defineCommand({
  ...operator,
  type: "ConfigureCluster",
  fields: { configuration: Json, replaces: Schema.Int, ...consentFields },
});
/** Answer `ScaleAnswer`. A smaller size is intent only: drain and shut nodes down to get there. */
export const ScaleCluster = defineCommand({ ...operator, type: "ScaleCluster", fields: { size: Size } });
export const RecordRefusals = defineCommand({ ...member, type: "RecordRefusals", fields: { refusals: Refusals } });
/** Refused: `conflict` when a newer one is recorded, `forbidden` when the signer is somebody else. */
export const RecordCheckpoint = defineCommand({ ...member, type: "RecordCheckpoint", fields: checkpoint });
/** Issued by the leader once every member reads the level. A level that is reached already changes nothing. */
export const RaiseFeatureLevel = defineCommand({
  ...member,
  type: "RaiseFeatureLevel",
  fields: { level: MemberId, dataProtectionIndex: Schema.optionalKey(Index) },
});
/** Refused: `conflict` for an older term or a second leader in one. */
export const RecordLeader = defineCommand({ ...member, type: "RecordLeader", fields: leader });
/** Issued by a leader whose clock is behind the log. Once for each time at which the log stands still. */
export const RecordLogTimeAhead = defineCommand({ ...member, type: "RecordLogTimeAhead", fields: { clock: Index } });
/** `clock`: the caller's. Answer `{from, to}`. A log that is not ahead stays as it is. Refused: `conflict` when the cluster's clock differs. */
export const RepairLogTime = defineCommand({ ...operator, type: "RepairLogTime", fields: { clock: Timestamp } });
