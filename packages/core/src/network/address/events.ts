/** The events of an instance's private address. The id is the IP address. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { listOf, NodeName, text } from "../../kernel/fields.ts";
import { Name } from "../../workloads/spec/spec.ts";

const place = { placement: text(200), node: NodeName };

/** `groups` lacks those of nodes, which the row takes from `node` and `movingTo`. */
const membership = {
  alias: Schema.optionalKey(Name),
  groups: listOf(text(200), 64),
  routedPorts: Schema.optionalKey(listOf(Name, 32)),
};
export type Membership = Schema.Struct<typeof membership>["Type"];

export const NetworkAddressGiven = defineEvent({
  type: "NetworkAddressGiven",
  fields: { ...place, owner: text(200), ...membership },
});
export const NetworkAddressGrouped = defineEvent({ type: "NetworkAddressGrouped", fields: membership });
/** A live migration to this node has begun; with null, it was aborted. */
export const NetworkAddressExpected = defineEvent({
  type: "NetworkAddressExpected",
  fields: { node: Schema.NullOr(NodeName) },
});
export const NetworkAddressMoved = defineEvent({ type: "NetworkAddressMoved", fields: place });
/** `isVacated`: its node has reported that the task has ended. */
export const NetworkAddressReleased = defineEvent({
  type: "NetworkAddressReleased",
  fields: { isVacated: Schema.Boolean },
});
/** Each node that has not heard of the release is `lost` by this entry. */
export const NetworkAddressAged = defineEvent({ type: "NetworkAddressAged", fields: {} });
export const NetworkAddressFreed = defineEvent({ type: "NetworkAddressFreed", fields: {} });

export const networkAddressEvents = [
  NetworkAddressGiven,
  NetworkAddressGrouped,
  NetworkAddressExpected,
  NetworkAddressMoved,
  NetworkAddressReleased,
  NetworkAddressAged,
  NetworkAddressFreed,
];
export type NetworkAddressEvent = EventOf<(typeof networkAddressEvents)[number]>;
