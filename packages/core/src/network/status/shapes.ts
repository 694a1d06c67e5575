/** What operators read of the private network. */
import * as Schema from "effect/Schema";
import { between } from "../../kernel/fields.ts";
import { Count, named } from "../../kernel/route-shapes.ts";

const Text = Schema.String;
const Texts = Schema.Array(Text);

export const ShownRefusal = named(
  "NetworkRefusal",
  Schema.Struct({
    /** A full name, an IP address, or "another tenant". */
    caller: Text,
    callee: Text,
    protocol: Schema.Literals(["tcp", "udp"]),
    port: Count,
    reason: Schema.Literals(["not-used", "not-shared", "port-not-declared", "no-internet", "blocked", "node-service"]),
    /** It was let through, because the cluster only counts. */
    wasAllowed: Schema.Boolean,
    count: Count,
    /** The line that would allow it, and the full name of the workload in whose file it belongs. */
    allow: Schema.NullOr(Schema.Struct({ workload: Text, line: Text })),
  }),
);
export type ShownRefusal = typeof ShownRefusal.Type;

export const PeerStatuses = Schema.Array(
  Schema.Struct({
    peer: Text,
    /** The relay node that it is reached through. Null: directly. */
    via: Schema.NullOr(Text),
    endpoint: Schema.NullOr(Text),
    handshakeAgeMs: Schema.NullOr(Count),
    roundTripMs: Schema.NullOr(Count),
    sentBytes: Count,
    receivedBytes: Count,
  }),
);

const NetworkNodeShown = named(
  "NetworkNode",
  Schema.Struct({
    name: Text,
    state: Schema.Literals(["ready", "unavailable", "loopback", "pending"]),
    /** Why it has no router, or why its router is behind. */
    why: Schema.NullOr(Text),
    /** The node is out of contact, so all else is what it last reported. */
    isLost: Schema.Boolean,
    engine: Schema.NullOr(Text),
    blocks: Texts,
    endpoints: Texts,
    isBehindNat: Schema.Boolean,
    isRelay: Schema.Boolean,
    isRotating: Schema.Boolean,
    brokenPaths: Schema.Array(Schema.Struct({ peer: Text, cause: Schema.Literals(["silent", "small-packets-only"]) })),
    /** Null: the node was not asked, or has not answered. */
    peers: Schema.NullOr(PeerStatuses),
  }),
);
export type NetworkNodeShown = typeof NetworkNodeShown.Type;

export const NetworkStatus = named(
  "NetworkStatus",
  Schema.Struct({
    mode: Schema.Literals(["off", "counting", "enforcing"]),
    range: Text,
    port: Count,
    /** `heldFor`: the lost node that keeps released addresses from being used again. */
    addresses: Schema.Struct({ used: Count, held: Count, freeBlocks: Count, heldFor: Schema.NullOr(Text) }),
    nodes: Schema.Array(NetworkNodeShown),
    refusals: Schema.Array(ShownRefusal),
    /** While counting: what keeps the cluster from enforcing. */
    obstacles: Texts,
    /** While counting: the workloads with an instance that may be older than the network, and so may have connections in clear. */
    olderWorkloads: Texts,
  }),
);
export type NetworkStatus = typeof NetworkStatus.Type;

export const CheckRequest = named(
  "NetworkCheckRequest",
  Schema.Struct({
    /** The id of a service or workload, an instance such as "web.1", or "entrance". */
    from: Text,
    to: Text,
    /** A number, or the name of a declared port. Default: the first that is declared. */
    port: Schema.optionalKey(Schema.Union([between(1, 65_535), Text])),
  }),
);
export type CheckRequest = typeof CheckRequest.Type;

const CheckStep = Schema.Struct({
  step: Schema.Literals(["files", "addresses", "views", "path", "connect"]),
  verdict: Schema.Literals(["passed", "failed", "unknown"]),
  message: Text,
  hint: Schema.optionalKey(Text),
});
export type CheckStep = typeof CheckStep.Type;

export const NetworkCheck = named(
  "NetworkCheck",
  Schema.Struct({ from: Text, to: Text, port: Count, isReached: Schema.Boolean, steps: Schema.Array(CheckStep) }),
);
export type NetworkCheck = typeof NetworkCheck.Type;
