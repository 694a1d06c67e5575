/** The events of rosters. A roster says which instances of a service with `[peers]` are members of its group. The id is the workload's. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, listOf, text } from "../../kernel/fields.ts";
import { peersMax } from "../spec/peers.ts";
import { Name } from "../spec/spec.ts";

const optional = Schema.optionalKey;

/** membership.ts explains them. */
const Membership = Schema.Literals(["outside", "founder", "adding", "joiner", "established", "emptied"]);

const Peer = Schema.Struct({
  slot: Index,
  membership: Membership,
  /** Its program has run since it became a member, so the group may count on its data. */
  hasRun: Schema.Boolean,
  /** The IP address of its name. Left out in an enforcing private network, where only those who may reach it learn that. */
  host: optional(text(45)),
});
export type Peer = typeof Peer.Type;

export const RosterFields = Schema.Struct({ tenant: optional(Name), peers: listOf(Peer, peersMax) });

export const RosterSet = defineEvent({ type: "RosterSet", fields: { roster: RosterFields } });
export const RosterRemoved = defineEvent({ type: "RosterRemoved", fields: {} });

export const rosterEvents = [RosterSet, RosterRemoved];
export type RosterEvent = EventOf<(typeof rosterEvents)[number]>;
