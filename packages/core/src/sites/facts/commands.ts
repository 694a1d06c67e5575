import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { Index, NodeName } from "../../kernel/fields.ts";
import { Facts } from "./events.ts";

/** Asks the node for its facts, or drops them, as its agent's row demands. */
export const ReviewNodeFacts = defineCommand({ type: "ReviewNodeFacts", roles: ["member"], id: NodeName, fields: {} });
export const ReportNodeFacts = defineCommand({
  type: "ReportNodeFacts",
  roles: ["agent"],
  id: NodeName,
  fields: { stamp: Stamp, state: Schema.Struct({ contact: Index, facts: Facts }) },
});
