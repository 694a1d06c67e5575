/** What happens to a node's role. The id is the node's name. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, listOf, text } from "../../kernel/fields.ts";
import { BundleId } from "../catalogue/events.ts";

/** A finished part of an installation: "fetch", or the kind of a component. */
export const RoleStep = Schema.Struct({ step: text(32), text: text(200) });
export type RoleStep = typeof RoleStep.Type;

export const RoleReport = Schema.Struct({
  /** `waiting`: for a bundle, or for an input. A node that has `failed` tries again by itself. */
  state: Schema.Literals(["waiting", "installing", "installed", "failed"]),
  why: text(500),
  installed: Schema.NullOr(Schema.Struct({ id: BundleId, role: text(63), version: text(128) })),
  /** How the host differs from the installed bundle: the first lines, and the count of all. */
  drift: listOf(text(200), 20),
  driftCount: Index,
});
export type RoleReport = typeof RoleReport.Type;

/** The `state` of the agent's receipt. Only a thing's newest state is sent, so it lists all steps of the attempt that `run` names. */
export const RoleReceipt = Schema.Struct({ ...RoleReport.fields, run: text(16), steps: listOf(RoleStep, 32) });
export type RoleReceipt = typeof RoleReceipt.Type;

/** `bundle`: the one that the node is to install if it has none. */
export const NodeRoleAssigned = defineEvent({
  type: "NodeRoleAssigned",
  fields: { role: text(128), bundle: Schema.NullOr(BundleId), incarnation: Index },
});
export const NodeRoleStepped = defineEvent({
  type: "NodeRoleStepped",
  fields: { ...RoleStep.fields, run: text(16), stamp: Stamp },
});
export const NodeRoleReported = defineEvent({ type: "NodeRoleReported", fields: { report: RoleReport, stamp: Stamp } });
export const NodeRoleReleased = defineEvent({ type: "NodeRoleReleased", fields: {} });

export const nodeRoleEvents = [NodeRoleAssigned, NodeRoleStepped, NodeRoleReported, NodeRoleReleased];
export type NodeRoleEvent = EventOf<(typeof nodeRoleEvents)[number]>;
