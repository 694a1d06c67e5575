/** What happens to image tokens. */
import { Sha256, Uses } from "../../cluster/agent-token/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { NodeName, Timestamp } from "../../kernel/fields.ts";

export const ImageTokenCreated = defineEvent({
  type: "ImageTokenCreated",
  fields: { hash: Sha256, uses: Uses, expires: Timestamp },
});
export const ImageTokenUsed = defineEvent({ type: "ImageTokenUsed", fields: { machine: NodeName } });
export const ImageTokenRevoked = defineEvent({ type: "ImageTokenRevoked", fields: {} });

export const imageTokenEvents = [ImageTokenCreated, ImageTokenUsed, ImageTokenRevoked];
export type ImageTokenEvent = EventOf<(typeof imageTokenEvents)[number]>;
