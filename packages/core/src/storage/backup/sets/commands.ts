/** The commands on all volumes of an application, or of one of its services. Their id is the application's name. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../../kernel/define.ts";
import { Timestamp } from "../../../kernel/fields.ts";
import { Name } from "../../../workloads/spec/spec.ts";
import { lossConsentFields, SetId, SnapshotName } from "../../job/shapes.ts";

const operator = { roles: ["operator"], tenants: "own", id: Name } as const;

/** `service` is an id. */
export const scopeFields = { service: Schema.optionalKey(Name) };
/** With `undo`, `backup` is the id of a restore, and the volumes go back to the data that this restore has replaced. */
export const restoreFields = {
  ...scopeFields,
  backup: Schema.optionalKey(SetId),
  /** In place of `backup`: the databases return to this time. */
  at: Schema.optionalKey(Timestamp),
  /** With `backup`, after a loss: each database comes back with all of its log. */
  toEndOfLog: Schema.optionalKey(Schema.Literal(true)),
  undo: Schema.optionalKey(Schema.Literal(true)),
  ...lossConsentFields,
};

/** The answer of these two is `{id, jobs}`. */
export const BackUpApplication = defineCommand({ ...operator, type: "BackUpApplication", fields: scopeFields });
export const RestoreApplication = defineCommand({ ...operator, type: "RestoreApplication", fields: restoreFields });
/** Lets the instances start on what a restore that has failed part-way has left. */
export const AcceptPartialRestore = defineCommand({ ...operator, type: "AcceptPartialRestore", fields: scopeFields });

export const snapshotFields = { ...scopeFields, snapshot: SnapshotName };
export const revertFields = { ...snapshotFields, ...lossConsentFields };
/** The answer of these two is `{id, jobs}`. */
export const SnapshotApplication = defineCommand({ ...operator, type: "SnapshotApplication", fields: snapshotFields });
export const RevertApplication = defineCommand({ ...operator, type: "RevertApplication", fields: revertFields });
