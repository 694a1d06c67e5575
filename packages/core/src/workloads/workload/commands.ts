import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { consentFields } from "../../cluster/consent/commands.ts";
import { Name, WorkloadSpec } from "../spec/spec.ts";

const operator = { roles: ["operator"], tenants: "own", id: Name } as const;

/** `atNextRestart`: the workload's machines run on as they are until then. */
export const declareFields = { spec: WorkloadSpec, atNextRestart: Schema.optionalKey(Schema.Boolean), ...consentFields };
/** `purge`: for good. `volumes`: consent that a purge deletes them. */
export const removeFields = { purge: Schema.optionalKey(Schema.Boolean), volumes: Schema.optionalKey(Schema.Boolean) };

/** Creates or updates it, and starts it if it is stopped or removed. */
export const DeclareWorkload = defineCommand({ ...operator, type: "DeclareWorkload", fields: declareFields });
/** Also runs instances again that have finished. */
export const StartWorkload = defineCommand({ ...operator, type: "StartWorkload", fields: {} });
export const StopWorkload = defineCommand({ ...operator, type: "StopWorkload", fields: {} });
/** A scheduled job runs now. */
export const RestartWorkload = defineCommand({ ...operator, type: "RestartWorkload", fields: {} });
export const RemoveWorkload = defineCommand({ ...operator, type: "RemoveWorkload", fields: removeFields });
export const RecoverWorkload = defineCommand({ ...operator, type: "RecoverWorkload", fields: {} });
/** Takes the steps that need no auction. They are planned inside the command, so none rests on an earlier read. */
export const ReconcileWorkload = defineCommand({ type: "ReconcileWorkload", roles: ["member"], id: Name, fields: {} });
