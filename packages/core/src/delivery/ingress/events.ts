import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { EntranceReport, EntranceSettings } from "./settings.ts";

/** Also recorded when the settings of an open entrance change. */
export const EntranceOpened = defineEvent({
  type: "EntranceOpened",
  fields: {
    settings: EntranceSettings,
    /** Its address 0.0.0.0 includes IPv6. */
    ipv6: Schema.optionalKey(Schema.Literal(true)),
  },
});
export const EntranceReported = defineEvent({
  type: "EntranceReported",
  fields: { stamp: Stamp, state: EntranceReport },
});
export const EntranceCloseOrdered = defineEvent({ type: "EntranceCloseOrdered", fields: {} });
/** Its proxy is known to have ended. */
export const EntranceClosed = defineEvent({ type: "EntranceClosed", fields: {} });

export const entranceEvents = [EntranceOpened, EntranceReported, EntranceCloseOrdered, EntranceClosed];
export type EntranceEvent = EventOf<(typeof entranceEvents)[number]>;
