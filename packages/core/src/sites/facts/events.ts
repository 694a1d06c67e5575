/** What a node says of its bonds, its DRBD devices and the tools of others. Counters and times are left out: each change is an event. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, listOf, text } from "../../kernel/fields.ts";
import { factLimits, toolHealths } from "./bounds.ts";

const Name = text(factLimits.nameChars);
/** A state in the kernel's own spelling. A newer kernel may have more of them, so they are not listed. */
const State = text(factLimits.stateChars);
const Why = text(factLimits.whyChars);

/** Stands for facts that could not be read, or are too old. */
export const Unknown = Schema.Struct({ unknown: Why });
export type Unknown = typeof Unknown.Type;

export const Bond = Schema.Struct({
  name: Name,
  /** As `ip link` names it: balance-rr, active-backup, 802.3ad, … */
  mode: State,
  up: Schema.Boolean,
  mtu: Schema.NullOr(Index),
  /** In the modes that use one port at a time: the port that is preferred, and the one in use. */
  primary: Schema.NullOr(Name),
  active: Schema.NullOr(Name),
  ports: listOf(Schema.Struct({ name: Name, up: Schema.Boolean }), factLimits.ports),
  /** The active aggregator: the partner's MAC address, if one answers. Null in other modes, and for an agent without CAP_NET_ADMIN. */
  lacp: Schema.NullOr(Schema.Struct({ partner: Schema.NullOr(State), ports: Index })),
});
export type Bond = typeof Bond.Type;

export const DrbdPeer = Schema.Struct({
  /** DRBD 8.4 calls its one peer "peer". */
  name: Name,
  connection: State,
  role: State,
  replication: State,
  disk: State,
  /** It has no disk on purpose. */
  client: Schema.Boolean,
  /** A, B or C. Null while no connection is configured, and with DRBD 9. */
  protocol: Schema.NullOr(State),
  outOfSync: Schema.Boolean,
  splitBrain: Schema.Boolean,
});
export type DrbdPeer = typeof DrbdPeer.Type;

/** One volume of a resource. */
export const DrbdDevice = Schema.Struct({
  resource: Name,
  volume: Index,
  minor: Index,
  role: State,
  suspended: Schema.Boolean,
  disk: State,
  client: Schema.Boolean,
  peers: listOf(DrbdPeer, factLimits.peers),
});
export type DrbdDevice = typeof DrbdDevice.Type;

/** What an adapter has read. `state` is the tool's own word, and `why` explains the health `unknown`. */
export const Tool = Schema.Struct({
  name: Name,
  state: Schema.NullOr(Name),
  health: Schema.Literals([...toolHealths, "unknown"]),
  why: Why,
});
export type Tool = typeof Tool.Type;

export const Facts = Schema.Struct({
  bonds: Schema.Union([listOf(Bond, factLimits.bonds), Unknown]),
  drbd: Schema.Union([listOf(DrbdDevice, factLimits.devices), Unknown]),
  tools: Schema.Union([listOf(Tool, factLimits.tools), Unknown]),
});
export type Facts = typeof Facts.Type;

/** `contact`: the agent's `contactIndex`. Only a report that quotes it counts, so facts from before a silence never count after it. */
export const NodeFactsRequested = defineEvent({ type: "NodeFactsRequested", fields: { contact: Index } });
export const NodeFactsReported = defineEvent({
  type: "NodeFactsReported",
  fields: { stamp: Stamp, contact: Index, facts: Facts },
});
/** The node has gone, or has nothing to report any more. */
export const NodeFactsDropped = defineEvent({ type: "NodeFactsDropped", fields: {} });

export const factsEvents = [NodeFactsRequested, NodeFactsReported, NodeFactsDropped];
export type FactsEvent = EventOf<(typeof factsEvents)[number]>;
