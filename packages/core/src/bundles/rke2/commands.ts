import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { NodeName } from "../../kernel/fields.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { Rke2Selection } from "./events.ts";

/** Without `first`, the first server is the first node that has the servers' role. */
export const SetRke2Cluster = defineCommand({
  type: "SetRke2Cluster",
  roles: ["operator"],
  id: Name,
  fields: { selection: Rke2Selection, first: Schema.optionalKey(NodeName) },
});
export const RemoveRke2Cluster = defineCommand({
  type: "RemoveRke2Cluster",
  roles: ["operator"],
  id: Name,
  fields: { force: Schema.Boolean },
});

/** Gives a node the part that its role and labels call for, or takes it away. */
export const ReconcileRke2Node = defineCommand({ type: "ReconcileRke2Node", roles: ["member"], id: NodeName, fields: {} });
