/** What can be asked to give an application, a service or a job another name (docs/internals/delivery.md). */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { listOf } from "../../kernel/fields.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { servicesMax } from "../deployment/events.ts";
import { jobsMax } from "../release/job.ts";

const operator = { roles: ["operator"], tenants: "own" } as const;

/** A blueprint's `renamed_from` keys. `application` is the application's former name, and `parts` has its services and jobs. */
export const Renames = Schema.Struct({
  application: Schema.optionalKey(Name),
  parts: Schema.optionalKey(listOf(Schema.Struct({ from: Name, to: Name }), servicesMax + jobsMax)),
});
export type Renames = typeof Renames.Type;

/** What a command has renamed, or would: applications by their names, services and jobs by their full names. */
export const Renamed = Schema.Array(Schema.Struct({ from: Schema.String, to: Schema.String }));
export type Renamed = typeof Renamed.Type;

export const renameFields = { to: Name };

/** The id is the application's name. Answer: `{renamed}`. */
export const RenameApplication = defineCommand({ ...operator, type: "RenameApplication", id: Name, fields: renameFields });
/** The id is that of a service or a job, and `to` its new name within its application. Answer: `{renamed}`. */
export const RenameService = defineCommand({ ...operator, type: "RenameService", id: Name, fields: renameFields });
