import * as Schema from "effect/Schema";
import { Evidence } from "../fence/events.ts";
import { DeviceName } from "../levels/events.ts";
import { FenceLevelType } from "../../cluster/fence-levels/levels.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, matching, text } from "../../kernel/fields.ts";
import { imageUrl } from "./image-url.ts";

export const Action = Schema.Literals(["on", "off", "reset"]);
export type Action = typeof Action.Type;
export const reading = { level: FenceLevelType, evidence: Evidence };

/** `incarnation`: of the agent; null for a member without one. */
export const PowerRequested = defineEvent({
  type: "PowerRequested",
  fields: { action: Action, incarnation: Schema.NullOr(Index) },
});
/** The BMC fetches `image` itself. `eject` only empties its drives. */
export const BootOrder = Schema.Union([
  Schema.Struct({ from: Schema.Literals(["pxe", "cdrom", "usb"]) }),
  Schema.Struct({
    from: Schema.Literal("image"),
    image: matching(imageUrl.pattern, imageUrl.expected),
  }),
  Schema.Struct({ from: Schema.Literal("eject") }),
]);
export type BootOrder = typeof BootOrder.Type;

/** It follows `PowerRequested` in the same entry: a reset becomes a boot from that device, and `on` an ejection. */
export const PowerBootChosen = defineEvent({ type: "PowerBootChosen", fields: { boot: BootOrder } });
/** Committed before the order goes out, with what the switch read until then. */
export const PowerOrdered = defineEvent({ type: "PowerOrdered", fields: reading });
/** It follows `PowerOrdered` in the same entry: a reset goes through `device` while the node speaks in this boot. */
export const PowerTrialStarted = defineEvent({
  type: "PowerTrialStarted",
  fields: { device: DeviceName, boot: text(64) },
});
export const PowerObserved = defineEvent({ type: "PowerObserved", fields: reading });
export const PowerFailed = defineEvent({ type: "PowerFailed", fields: { evidence: Evidence } });
export const PowerSettled = defineEvent({ type: "PowerSettled", fields: {} });
export const PowerForgotten = defineEvent({ type: "PowerForgotten", fields: {} });

export const powerEvents = [
  PowerRequested,
  PowerBootChosen,
  PowerOrdered,
  PowerTrialStarted,
  PowerObserved,
  PowerFailed,
  PowerSettled,
  PowerForgotten,
];
export type PowerEvent = EventOf<(typeof powerEvents)[number]>;
