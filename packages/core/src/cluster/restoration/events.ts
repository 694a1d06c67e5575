/** What happens to restorations and their parts. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { entryBytesMax, type DomainEvent } from "../../kernel/event.ts";
import { between, hex, Index, jsonSchema, text } from "../../kernel/fields.ts";
import { privateField } from "../../kernel/private-fields.ts";

/** The parts hold some 512 MiB of desired state in all. More would not fit a member's memory. */
export const restorePartsMax = 1_024;
export const restoreThingsMax = 1_000_000;
/** The most things in one part. */
export const partThingsMax = 8_192;

const partsSchema = between(1, restorePartsMax);
const thingsSchema = between(1, restoreThingsMax);
const source = Schema.Struct({ commit: Schema.NullOr(hex(7, 64)), index: Index, at: Index });
export const nounCharsMax = 64;
export const idCharsMax = 512;

/** What both the commands and the events say of a restoration as a whole. */
export const whole = { source, things: thingsSchema, parts: partsSchema } as const;
export const changingThing = {
  noun: text(nounCharsMax),
  id: text(idCharsMax),
  version: Index,
  index: Index,
  absent: Schema.optionalKey(Schema.Literal(true)),
} as const;

/** The restoration is brought in, in so many parts. */
export const RestoreBegun = defineEvent({ type: "RestoreBegun", fields: whole });

/** One of its parts is there. */
export const RestorePartAdded = defineEvent({ type: "RestorePartAdded", fields: { part: partsSchema } });

/**
 * The restoration takes effect. This one event stands for the events of all parts, and for the removal of the parts (expand.ts). `entries`:
 * the indexes of the entries that staged them, where each thing's events can be read. `things` and `events` are counts.
 */
export const RestoreApplied = defineEvent({
  type: "RestoreApplied",
  fields: { things: thingsSchema, events: Index, entries: Schema.Array(Index) },
});

/** It will not be applied any more. */
export const RestoreDropped = defineEvent({ type: "RestoreDropped", fields: {} });
/** Its row goes: there are newer ones. */
export const RestoreForgotten = defineEvent({ type: "RestoreForgotten", fields: {} });

/** The events that would restore these things. They have no effect until the restoration is applied. */
export const RestorePartStaged = defineEvent({
  type: "RestorePartStaged",
  fields: {
    things: Schema.Array(Schema.Struct(changingThing)),
    // as deep as a desired thing, and a level more
    events: Schema.Array(privateField("event", jsonSchema(entryBytesMax, 67)) as Schema.Codec<DomainEvent, unknown>),
  },
});

/** The part was applied with its restoration, or dropped with it. */
export const RestorePartDropped = defineEvent({ type: "RestorePartDropped", fields: {} });

export const restorationEvents = [RestoreBegun, RestorePartAdded, RestoreApplied, RestoreDropped, RestoreForgotten];
export const restorationPartEvents = [RestorePartStaged, RestorePartDropped];
export type RestorationEvent = EventOf<(typeof restorationEvents)[number]>;
export type RestorationPartEvent = EventOf<(typeof restorationPartEvents)[number]>;
