/** What happens to image tokens. */
import { Sha256, Uses } from "../../cluster/agent-token/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { NodeName, Timestamp } from "../../kernel/fields.ts";

const first = { v: 1, level: 5 } as const;

export const ImageTokenCreated = defineEvent({
  ...first,
  type: "ImageTokenCreated",
  fields: { hash: Sha256, uses: Uses, expires: Timestamp },
});
export const ImageTokenUsed = defineEvent({ ...first, type: "ImageTokenUsed", fields: { machine: NodeName } });
export const ImageTokenRevoked = defineEvent({ ...first, type: "ImageTokenRevoked", fields: {} });

export const imageTokenEvents = [ImageTokenCreated, ImageTokenUsed, ImageTokenRevoked];
export type ImageTokenEvent = EventOf<(typeof imageTokenEvents)[number]>;
