import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { listOf, text } from "../../kernel/fields.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { feedOutcome } from "./events.ts";
import { FeedTarget } from "./feed-target.ts";

/** So many endpoints with 32 ports each fit an entry. */
export const batchMax = 200;
const PlacementId = text(200);

/** The rule takes each endpoint from its placement, and leaves out those that do not serve or fit. The id is the first of them. */
export const UpdateEndpoints = defineCommand({
  type: "UpdateEndpoints",
  roles: ["member"],
  id: PlacementId,
  fields: { list: listOf(PlacementId, batchMax), unlist: listOf(PlacementId, batchMax) },
});

/** The rule takes the address from the rows of the service and of those that use it. */
export const UpdateAddress = defineCommand({ type: "UpdateServiceAddress", roles: ["member"], id: Name, fields: {} });

/** Makes the leader compare the target, also when nothing changes. */
export const SetFeed = defineCommand({ type: "SetFeed", roles: ["operator"], id: Name, fields: { target: FeedTarget } });
/** With `force` its records stay. */
export const RemoveFeed = defineCommand({ type: "RemoveFeed", roles: ["operator"], id: Name, fields: { force: Schema.Boolean } });
export const RecordFeed = defineCommand({ type: "RecordFeed", roles: ["member"], id: Name, fields: feedOutcome });
