/** What can be asked of copies with data. The id is the copy's name. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { listOf, text, Timestamp } from "../../kernel/fields.ts";
import { privateField } from "../../kernel/private-fields.ts";
import { SetId, SnapshotName } from "../../storage/job/shapes.ts";
import { Sealed, SecretPath } from "../../workloads/secret/events.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { LifetimeMs } from "../copies/events.ts";
import { servicesMax } from "../deployment/events.ts";

const optional = Schema.optionalKey;

/** Services are named as in their application. */
export const Mask = Schema.Struct({
  /** For `/bin/sh -c`. */
  command: privateField("text", text(16_000)),
  /** The command gets this service's program, variables and volumes. */
  in: Name,
  /** These run meanwhile, with the services that they use. */
  with: listOf(Name, servicesMax),
});
export type Mask = typeof Mask.Type;

export const copyRequestFields = {
  original: Name,
  /** The id of the only service to copy. */
  service: optional(Name),
  source: Schema.Union([
    Schema.Struct({ kind: Schema.Literal("backup"), id: SetId }),
    Schema.Struct({ kind: Schema.Literal("snapshot"), name: SnapshotName }),
    Schema.Struct({ kind: Schema.Literal("present") }),
    /** As a restore of the original to this time would give it. */
    Schema.Struct({ kind: Schema.Literal("time"), at: Timestamp }),
  ]),
  mask: optional(Mask),
  /** The copy may reach the outside. It is required where the network cannot prevent that. */
  internet: optional(Schema.Boolean),
  /** After so long the copy is deleted. Default: seven days. */
  lifetimeMs: optional(LifetimeMs),
  /** Answers with the plan, and changes nothing. */
  dryRun: optional(Schema.Boolean),
};

/** Answer: `CopyPlan`. */
export const CopyApplication = defineCommand({
  type: "CopyApplication",
  roles: ["operator"],
  tenants: "own",
  id: Name,
  fields: copyRequestFields,
});
export type CopyRequest = typeof CopyApplication.Type;

const member = { roles: ["member"], id: Name } as const;

export const AdvanceApplicationCopy = defineCommand({ ...member, type: "AdvanceApplicationCopy", fields: {} });
/** `path` is one of the copy's own secrets. `sealed` is null if the leader cannot open the original's value. */
export const SetCopiedSecret = defineCommand({
  ...member,
  type: "SetCopiedSecret",
  fields: { path: SecretPath, sealed: Schema.NullOr(Sealed) },
});
