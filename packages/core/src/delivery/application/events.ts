/** What happens to the services of applications. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { listOf, text } from "../../kernel/fields.ts";
import { Origin, ServiceLifetimeSet, ServiceOriginSet } from "../copies/events.ts";
import { ServiceName, ServiceRelease, Settings, Total } from "../release/release.ts";
import { Name, Template } from "../../workloads/spec/spec.ts";
import { StoppedSlots } from "../../workloads/workload/events.ts";
import { levelFor } from "../../kernel/features.ts";

const declaration = {
  application: Name,
  tenant: Schema.NullOr(Name),
  stage: Schema.NullOr(Name),
  settings: Settings,
  /** Its name within the application. Absent if that is its id, also where the row had another name before. */
  shortName: Schema.optionalKey(ServiceName),
};
const size = { total: Total, floor: Total };

const Sizing = Schema.Struct({ ...size, settings: Settings });
export type Sizing = typeof Sizing.Type;

export const formerNamesMax = 8;
/** The full names that a service has had, the latest last. */
const formerNames = Schema.optionalKey(listOf(text(80), formerNamesMax));

/** A service in a backup. */
export const Desired = Schema.Struct({
  ...declaration,
  ...Origin.fields,
  ...size,
  formerNames,
  release: Schema.NullOr(ServiceRelease),
});
export type Desired = typeof Desired.Type;

export const ServiceDeclared = defineEvent({ type: "ServiceDeclared", fields: declaration });
/** `before`: the size and settings that the stable release keeps, until the candidate that brought the new ones replaces it. */
export const ServiceScaled = defineEvent({
  type: "ServiceScaled",
  fields: { ...size, cause: text(300), before: Schema.optionalKey(Sizing) },
});
/** It is the stable release from now on. With the number of the stable one, it amends that. */
export const ServiceReleased = defineEvent({ type: "ServiceReleased", fields: { release: ServiceRelease } });
/** `interrupts`: a deployment under way is rolled back, also if the release is the stable one. */
export const ServiceRestored = defineEvent({
  type: "ServiceRestored",
  fields: { ...Desired.fields, interrupts: Schema.optionalKey(Schema.Literal(true)) },
});
/** A deployment of the restored release has been requested. */
export const ServiceRestoreBegun = defineEvent({ type: "ServiceRestoreBegun", fields: {} });
/** It has another name or application. Without `shortName` its name is its id. */
export const ServiceRenamed = defineEvent({
  type: "ServiceRenamed",
  fields: { application: Name, shortName: declaration.shortName },
});
export const ServiceRemovalOrdered = defineEvent({ type: "ServiceRemovalOrdered", fields: {} });
export const ServiceRemoved = defineEvent({ type: "ServiceRemoved", fields: {} });

export const OrderKind = Schema.Literals(["stop", "start", "restart"]);
export type OrderKind = typeof OrderKind.Type;

/** A person has ordered this for the whole application. The service waits for its turn. */
export const ServiceOrderQueued = defineEvent({ type: "ServiceOrderQueued", fields: { kind: OrderKind } });
/** The service is stopped from the beginning of a stop until the beginning of a start. */
export const ServiceOrderBegun = defineEvent({ type: "ServiceOrderBegun", fields: { kind: OrderKind } });
/** The instances have ended or are ready, or the order is withdrawn. The services that wait for this one go on. */
export const ServiceOrderEnded = defineEvent({ type: "ServiceOrderEnded", fields: {} });
/** From now on these instances, and no others, are stopped one by one, in every release. */
export const ServiceSlotsStopped = defineEvent({ type: "ServiceSlotsStopped", fields: { slots: StoppedSlots } });

export const ReleasePlace = Schema.Literals(["stable", "previous", "restored"]);

/** The template of this release is worded differently, and gives the same texts. */
export const ServiceReworded = defineEvent({
  type: "ServiceReworded",
  level: levelFor("rewording"),
  fields: { place: ReleasePlace, template: Template },
});

export const serviceEvents = [
  ServiceDeclared,
  ServiceScaled,
  ServiceReleased,
  ServiceRestored,
  ServiceRestoreBegun,
  ServiceRenamed,
  ServiceRemovalOrdered,
  ServiceRemoved,
  ServiceOriginSet,
  ServiceLifetimeSet,
  ServiceOrderQueued,
  ServiceOrderBegun,
  ServiceOrderEnded,
  ServiceSlotsStopped,
  ServiceReworded,
];
export type ServiceEvent = EventOf<(typeof serviceEvents)[number]>;
