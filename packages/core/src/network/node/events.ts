/** The events of a node in the private network. The id is the node's name. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { parseAddress } from "../../kernel/address.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, Index, listOf, matching, NodeName, text, Timestamp } from "../../kernel/fields.ts";
import { parseIp } from "../../kernel/ip.ts";
import { Ipv4 } from "../../workloads/spec/spec.ts";
import { reportLimits } from "../protocol/report.ts";

const optional = Schema.optionalKey;

export const blocksMax = 64;

const PublicKey = matching(/^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/, "a public key of WireGuard, in Base64");
const PublicKeys = Schema.Struct({ direct: PublicKey, relayed: PublicKey });

/** Peers pass it to `wg`, which would look a name up, and fail on anything else. */
const Endpoint = text(64).check(
  Schema.makeFilter((value: string) => parseIp(parseAddress(value)?.host ?? "") !== null || "Expected IP:PORT"),
);

const Refusal = Schema.Struct({
  caller: text(128),
  callee: text(128),
  protocol: Schema.Literals(["tcp", "udp"]),
  port: between(0, 65_535),
  reason: Schema.Literals(["not-used", "port-not-declared", "no-internet", "blocked", "node-service"]),
  wasAllowed: Schema.Boolean,
  count: Index,
});

const BrokenPath = Schema.Struct({ peer: NodeName, cause: Schema.Literals(["silent", "small-packets-only"]) });

/** A `NetworkReport`. */
export const Report = Schema.Union([
  Schema.Struct({
    state: Schema.Literal("ready"),
    engine: Schema.Literals(["kernel", "wireguard-go"]),
    keys: PublicKeys,
    nextKeys: optional(PublicKeys),
    rotated: Index,
    rotationWaitsFor: optional(listOf(NodeName, reportLimits.rotationWaitsFor)),
    endpoints: listOf(Endpoint, 8),
    isBehindNat: Schema.Boolean,
    usesRelay: optional(Schema.Literal(true)),
    blocks: listOf(Ipv4, 2 * blocksMax),
    fault: optional(text(500)),
    brokenPaths: listOf(BrokenPath, reportLimits.brokenPaths),
    refusals: listOf(Refusal, reportLimits.refusals),
  }),
  Schema.Struct({ state: Schema.Literal("unavailable"), why: text(500) }),
  Schema.Struct({ state: Schema.Literal("loopback") }),
]);

const block = { block: Ipv4, generation: Index };
const Groups = Schema.Array(text(200));

export const NetworkNodeAdded = defineEvent({ type: "NetworkNodeAdded", fields: { incarnation: Index, ...block } });
export const NetworkNodeGrouped = defineEvent({
  type: "NetworkNodeGrouped",
  fields: { added: Groups, removed: Groups },
});
export const NetworkNodeReported = defineEvent({
  type: "NetworkNodeReported",
  fields: { stamp: Stamp, state: Report },
});
export const NetworkBlockGiven = defineEvent({ type: "NetworkBlockGiven", fields: block });
export const NetworkBlockReturned = defineEvent({ type: "NetworkBlockReturned", fields: { block: Ipv4 } });
/** The node becomes a relay node, or with null ceases to be one. */
export const NetworkRelayChosen = defineEvent({
  type: "NetworkRelayChosen",
  fields: { slot: Schema.NullOr(Schema.Literals([0, 1])) },
});
/** A direct path of the node is broken, so it may use the relay nodes. */
export const NetworkDetourOpened = defineEvent({ type: "NetworkDetourOpened", fields: { until: Timestamp } });
export const NetworkDetourClosed = defineEvent({ type: "NetworkDetourClosed", fields: {} });
export const NetworkKeysOrdered = defineEvent({ type: "NetworkKeysOrdered", fields: {} });
export const NetworkNodeRemoved = defineEvent({ type: "NetworkNodeRemoved", fields: {} });

export const networkNodeEvents = [
  NetworkNodeAdded,
  NetworkNodeGrouped,
  NetworkNodeReported,
  NetworkBlockGiven,
  NetworkBlockReturned,
  NetworkRelayChosen,
  NetworkDetourOpened,
  NetworkDetourClosed,
  NetworkKeysOrdered,
  NetworkNodeRemoved,
];
export type NetworkNodeEvent = EventOf<(typeof networkNodeEvents)[number]>;
