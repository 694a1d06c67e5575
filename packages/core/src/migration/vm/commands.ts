/** The commands of live migrations. The id is that of the operation: 8 hex digits of the caller's choice. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { hex, NodeName, text } from "../../kernel/fields.ts";
import { KeepMs } from "../volume/events.ts";
import { Selection } from "../../workloads/auction/commands.ts";
import { Limits, Receipt } from "./events.ts";

const id = hex(8, 8);

/** `drain`: the instance must leave its node, which drains or matches no more. */
export const Cause = Schema.Literals(["request", "drain", "rebalance"]);

export const migrateFields = {
  placement: text(128),
  /** Only this node is asked. */
  to: Schema.optional(NodeName),
  pauseMs: Schema.optional(Limits.fields.pauseMs),
  bytesPerSecond: Schema.optional(Limits.fields.bytesPerSecond),
  /** Both nodes compute checksums of the disks before the commit. */
  verify: Schema.optional(Schema.Boolean),
};

export const MigrateInstance = defineCommand({
  type: "MigrateInstance",
  roles: ["operator", "member"],
  tenants: "own",
  id,
  fields: { ...migrateFields, cause: Schema.optional(Cause), keepMs: Schema.optional(KeepMs) },
});

/** Decides its auction. The fields are those of `DecideAuctions`, for one workload. */
export const ChooseMigrationTarget = defineCommand({
  type: "ChooseMigrationTarget",
  roles: ["member"],
  id,
  fields: { selection: Selection, needs: Schema.Array(Schema.String), answers: Schema.Record(Schema.String, Schema.Unknown) },
});

export const ReportMigration = defineCommand({
  type: "ReportMigration",
  roles: ["agent"],
  id,
  fields: { stamp: Stamp, state: Receipt },
});

/** Aborts it if it cannot go on, and forgets it with its operation. */
export const ReviewMigration = defineCommand({ type: "ReviewMigration", roles: ["member"], id, fields: {} });
