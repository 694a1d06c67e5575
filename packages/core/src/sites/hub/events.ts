/** What a site records of the hub that it reports to. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Address, diagnostic, hex, listOf, matching } from "../../kernel/fields.ts";

const HubCa = matching(
  /^(?:-----BEGIN CERTIFICATE-----[\w+/=\n]{100,4000}-----END CERTIFICATE-----\n){1,2}$/,
  "one or two certificates",
);
/** `addresses` are of the port for agents. `ca` is PEM, and only public: the hub gets no way into the site. */
export const hubFields = { addresses: listOf(Address, 16).check(Schema.isMinLength(1)), ca: HubCa };
/** `fault` is empty after a success. `pins` are of the site's CAs that the hub has then. */
export const deliveryFields = { fault: diagnostic(400), pins: listOf(hex(32, 32), 2), ca: HubCa };

export const HubConnected = defineEvent({ type: "HubConnected", fields: hubFields });
/** Written when the outcome changes, or when the hub announces another CA. */
export const HubDeliveryRecorded = defineEvent({ type: "HubDeliveryRecorded", fields: deliveryFields });
export const HubDisconnected = defineEvent({ type: "HubDisconnected", fields: {} });

export const hubEvents = [HubConnected, HubDeliveryRecorded, HubDisconnected];
export type HubEvent = EventOf<(typeof hubEvents)[number]>;
