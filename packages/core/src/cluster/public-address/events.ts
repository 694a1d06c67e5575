import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { matching, text } from "../../kernel/fields.ts";

export const observed = {
  /** The vendor's id of the machine. */
  instance: text(512),
  address: matching(/^[0-9A-Fa-f.:]{2,45}$/, "an IP address"),
} as const;

/** The vendor shows this public address for the node's machine. */
export const PublicAddressObserved = defineEvent({ type: "PublicAddressObserved", fields: observed });

export const publicAddressEvents = [PublicAddressObserved];
export type PublicAddressEvent = EventOf<(typeof publicAddressEvents)[number]>;
