import * as Schema from "effect/Schema";
import { httpsAccess } from "../../cluster/fence-levels/levels.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, Index, listOf, matching, text } from "../../kernel/fields.ts";

export const slotsMax = 32;
export const vlansMax = 128;
export const wordsMax = 500;
export const Slot = between(1, slotsMax);
export const Vlan = between(1, 4_094);
export const Vlans = listOf(Vlan, vlansMax);
const Name = matching(/^[^\p{Cc}\p{Cs}]{1,255}$/u, "1 to 255 characters");

/** The vendor's software that manages the chassis. */
export const Manager = Schema.Struct({
  vendor: Schema.Literals(["hpe", "dell", "lenovo"]),
  ...httpsAccess,
  /** Its name or serial number there: one manager may have many. */
  enclosure: Name,
  /** The ports of each server that carry tenants' VLANs. */
  ports: listOf(Name, 4),
});
export type Manager = typeof Manager.Type;

/** `trunk` is the manager's id of a list of VLANs. Another server in the slot has other trunks. */
export const onTrunk = { slot: Slot, trunk: text(512) };

const Fault = Schema.NullOr(text(wordsMax));
export const SlotSeen = Schema.Struct({
  slot: Slot,
  power: Schema.Literals(["on", "off", "changing", "unknown"]),
  /** The VLANs that Aether did not add, such as "1,120-125". */
  others: text(wordsMax),
  fault: Fault,
});
export type SlotSeen = typeof SlotSeen.Type;

/** The result of the leader's check of a chassis. `order` is the row's `order` when the check began. */
export const Observation = Schema.Struct({ order: Index, fault: Fault, slots: listOf(SlotSeen, slotsMax) });
export type Observation = typeof Observation.Type;

export const ChassisSet = defineEvent({ type: "ChassisSet", fields: { manager: Manager } });
export const ChassisVlansWanted = defineEvent({ type: "ChassisVlansWanted", fields: { slot: Slot, vlans: Vlans } });
export const ChassisCheckRequested = defineEvent({ type: "ChassisCheckRequested", fields: {} });
/** Committed before the change is sent to the chassis manager. From here on the added VLANs count as Aether's. */
export const ChassisChangeOrdered = defineEvent({
  type: "ChassisChangeOrdered",
  fields: { ...onTrunk, add: Vlans, remove: Schema.Array(Vlan) },
});
export const ChassisVlansReleased = defineEvent({
  type: "ChassisVlansReleased",
  fields: { ...onTrunk, vlans: Schema.Array(Vlan) },
});
export const ChassisObserved = defineEvent({ type: "ChassisObserved", fields: { seen: Observation } });
export const ChassisRemoved = defineEvent({ type: "ChassisRemoved", fields: {} });

export const chassisEvents = [
  ChassisSet,
  ChassisVlansWanted,
  ChassisCheckRequested,
  ChassisChangeOrdered,
  ChassisVlansReleased,
  ChassisObserved,
  ChassisRemoved,
];
export type ChassisEvent = EventOf<(typeof chassisEvents)[number]>;
