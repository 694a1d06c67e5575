/** What viewers and audit sinks get of an answer, an event or a row (docs/internals/identity.md). */
import * as Schema from "effect/Schema";
import type { ChangedBackupThing } from "../cluster/backup-job/shapes.ts";
import type { DomainEvent } from "../kernel/event.ts";
import { hasPrivateEvents } from "../kernel/noun.ts";
import { hasPrivateFields, mapPrivateFields, type Visit } from "../kernel/private-fields.ts";
import { withoutQuotedValues } from "../old-data/quoted-values.ts";
import { domains, registry } from "../registry.ts";
import { ObjectSpec } from "../sources/object/kinds.ts";
import { hiddenMark, hideValue } from "../workloads/spec/hidden-values.ts";

const OperationSpec = Schema.Union(domains.flatMap(({ operationKinds = [] }) => operationKinds.map(({ spec }) => spec)));

/** An answer without a Schema is hidden as a whole. */
export const hideAnswer = <A>(schema: Schema.Top | undefined, answer: A): A =>
  withoutQuotedValues(mapPrivateFields(schema ?? Schema.Unknown, answer, hideField));

/** Returns the same entry if it has nothing to hide. */
export function hideEntry<E extends { readonly events: readonly DomainEvent[] }>(entry: E): E {
  const events = entry.events.map((event) => withoutQuotedValues(hideEvent(event)));
  return events.every((event, at) => event === entry.events[at]) ? entry : { ...entry, events };
}

/** Rows have no Schema, and are made of their noun's events. So a row may hold a private value if one of these events does. */
export function hasPrivateRows(noun: string): boolean {
  const known = registry.noun(noun);
  return known !== undefined && hasPrivateEvents(known);
}

const hideField: Visit = (value, privacy) => {
  if (privacy === "event") return hideEvent(value as DomainEvent);
  if (privacy === "objectSpec") return mapPrivateFields(ObjectSpec, value, hideField);
  if (privacy === "operationSpec") return mapPrivateFields(OperationSpec, value, hideField);
  if (privacy === "changedThing") return hideChangedThing(value as ChangedBackupThing);
  const hidden = hideValue(value, privacy);
  // An entry counts as withheld only if something of it is.
  return JSON.stringify(hidden) === JSON.stringify(value) ? value : hidden;
};

/** Of an event whose type or version has no Schema here, only the head is shown. */
function hideEvent(event: DomainEvent): DomainEvent {
  const { type, v, id } = event;
  const known = registry.event(type);
  if (known?.payload === undefined || v > known.v) return { type, v, id };
  return hasPrivateFields(known.payload()) ? mapPrivateFields(known.payload(), registry.upcast(event), hideField) : event;
}

/** The names of the changed fields stay. Only text can be private, so numbers and switches stay too. */
function hideChangedThing(thing: ChangedBackupThing): ChangedBackupThing {
  if (!hasPrivateRows(thing.noun)) return thing;
  const isText = (value: unknown): boolean => typeof value === "string" || (typeof value === "object" && value !== null);
  const fields = thing.fields.map((field) => ({
    ...field,
    ...(isText(field.from) && { from: hiddenMark }),
    ...(isText(field.to) && { to: hiddenMark }),
  }));
  return { ...thing, fields };
}
