import * as Schema from "effect/Schema";
import { projectValueFields } from "../../delivery/application/commands.ts";
import { defineCommand } from "../../kernel/define.ts";
import { hex, listOf } from "../../kernel/fields.ts";
import { consentFields } from "../../cluster/consent/commands.ts";
import { DeclaredObject } from "../object/object.ts";
import { OnDrift, OwnerName } from "../ownership/events.ts";

const optional = Schema.optionalKey;

/** The leader decides no other command while it plans. */
export const objectsMax = 5_000;

export const ApplyRequest = Schema.Struct({
  objects: listOf(DeclaredObject, objectsMax),
  /** It owns all of `objects` from now on. */
  owner: optional(OwnerName),
  /** Default: what each object has, else refuse. */
  onDrift: optional(OnDrift),
  /** Takes objects from other owners. */
  takeOver: optional(Schema.Boolean),
  /** Removes what the owner has and `objects` lack. Without an owner: the objects of fleet files that they lack. */
  prune: optional(Schema.Boolean),
  /** Rolls back deployments under way that differ from their blueprint. */
  replace: optional(Schema.Boolean),
});
export type ApplyRequest = typeof ApplyRequest.Type;

/** `rollOut`: as in `ApplyFleet`. The revision "new" stands for any plan that only adds objects, so a program need not plan first. */
export const applyFields = {
  ...ApplyRequest.fields,
  ...projectValueFields,
  revision: Schema.Union([hex(16, 16), Schema.Literal("new")]),
  rollOut: optional(Schema.Boolean),
  ...consentFields,
};

/** It concerns many things, so its id is a constant. Each object needs the right to its own command. */
export const ApplyObjects = defineCommand({
  type: "ApplyObjects",
  roles: ["operator"],
  tenants: "own",
  id: Schema.Literal("objects"),
  fields: applyFields,
});
