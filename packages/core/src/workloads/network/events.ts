import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Ipv4, Name } from "../spec/spec.ts";
import { nicFields, segmentFields } from "./nic.ts";

export const VmNetwork = Schema.Struct({
  ...segmentFields,
  /** The addresses that the cluster gives out, both ends included. */
  range: Schema.optionalKey(Schema.Struct({ from: Ipv4, to: Ipv4 })),
});
export type VmNetwork = typeof VmNetwork.Type;

export const VmNetworkSet = defineEvent({ type: "VmNetworkSet", fields: { network: VmNetwork } });
export const VmNetworkRemoved = defineEvent({ type: "VmNetworkRemoved", fields: {} });

export const networkEvents = [VmNetworkSet, VmNetworkRemoved];
export type NetworkEvent = EventOf<(typeof networkEvents)[number]>;

export const NicAllocation = Schema.Struct(nicFields);
export type NicAllocation = typeof NicAllocation.Type;

/** The id is the instance's name, "WORKLOAD.SLOT". */
export const NicAllocated = defineEvent({ type: "NicAllocated", fields: { nic: NicAllocation } });
export const NicReleased = defineEvent({ type: "NicReleased", fields: {} });

export const nicEvents = [NicAllocated, NicReleased];
export type NicEvent = EventOf<(typeof nicEvents)[number]>;

/** The id is the IP address. `tenant`: whose instance has given it up. */
export const AddressHeld = defineEvent({ type: "VmAddressHeld", fields: { tenant: Schema.NullOr(Name) } });
export const AddressHoldEnded = defineEvent({ type: "VmAddressHoldEnded", fields: {} });

export const holdEvents = [AddressHeld, AddressHoldEnded];
export type HoldEvent = EventOf<(typeof holdEvents)[number]>;
