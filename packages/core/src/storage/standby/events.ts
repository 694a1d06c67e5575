/** The events of a database's standby. Their thing is the volume. order.ts states the protocol. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { between, Index, NodeName, text } from "../../kernel/fields.ts";
import { madeFields } from "../../workloads/placement/events.ts";
import { Name, Template } from "../../workloads/spec/spec.ts";
import { DatabaseKind } from "../database/events.ts";
import { standbyLinks } from "./order.ts";

const level = levelFor("standby");
const optional = Schema.optionalKey;

const Peer = Schema.Struct({ node: NodeName, incarnation: Index, key: text(128) });

/** All of the order that follows from other rows. The template is copied, because a workload forgets a revision that nothing runs. */
const Terms = Schema.Struct({
  primary: Peer,
  standby: Peer,
  database: DatabaseKind,
  instance: Schema.Struct({
    workload: Name,
    slot: text(64),
    tenant: Schema.NullOr(Name),
    userId: optional(Index),
    reservation: madeFields.reservation,
    template: Template,
  }),
});
export type Terms = typeof Terms.Type;

export const Report = Schema.Struct({
  round: Schema.Struct({ generation: Index, index: Index }),
  link: Schema.Literals(standbyLinks),
  endpoint: optional(Schema.Struct({ host: text(255), port: between(0, 65_535) })),
  percent: optional(between(0, 100)),
  preparedFor: optional(Index),
  fault: Schema.NullOr(text(500)),
});

/** A new copy, with a new id. `VolumeStandbyBegun` is in the same entry. */
export const StandbyBegun = defineEvent({ type: "StandbyBegun", level, fields: { ...Terms.fields, generation: Index } });
export const StandbyTermsChanged = defineEvent({ type: "StandbyTermsChanged", level, fields: Terms.fields });
export const StandbyReported = defineEvent({
  type: "StandbyReported",
  level,
  fields: { by: Schema.Literals(["primary", "standby"]), stamp: Stamp, state: Report },
});
/** The primary is to make its commits wait. */
export const StandbyAwaited = defineEvent({ type: "StandbyAwaited", level, fields: { generation: Index } });
/** It has every acknowledged commit, and may be promoted. */
export const StandbyConfirmed = defineEvent({ type: "StandbyConfirmed", level, fields: {} });
/** It may not be promoted, and so the primary may go on without it. */
export const StandbyReleased = defineEvent({ type: "StandbyReleased", level, fields: { generation: Index } });
export const StandbySwitchoverOrdered = defineEvent({ type: "StandbySwitchoverOrdered", level, fields: {} });
/** The placements that use the volume are stopped in the same entry. */
export const StandbySwitchoverBegun = defineEvent({ type: "StandbySwitchoverBegun", level, fields: {} });
/** `why` it was given up. Null: the promotion is ordered in the same entry. */
export const StandbySwitchoverEnded = defineEvent({
  type: "StandbySwitchoverEnded",
  level,
  fields: { why: Schema.NullOr(text(500)) },
});
export const StandbyEnded = defineEvent({ type: "StandbyEnded", level, fields: {} });

export const standbyEvents = [
  StandbyBegun,
  StandbyTermsChanged,
  StandbyReported,
  StandbyAwaited,
  StandbyConfirmed,
  StandbyReleased,
  StandbySwitchoverOrdered,
  StandbySwitchoverBegun,
  StandbySwitchoverEnded,
  StandbyEnded,
];
export type StandbyEvent = EventOf<(typeof standbyEvents)[number]>;
