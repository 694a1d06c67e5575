/** What happens to the generation. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { ClusterId, Index } from "../../kernel/fields.ts";

export const Origins = Schema.Array(ClusterId).check(Schema.isMinLength(1), Schema.isMaxLength(64));

export const GenerationBegun = defineEvent({
  type: "GenerationBegun",
  fields: { generation: Index, clusterId: ClusterId },
});
/** A restore has brought the agents of another cluster. `origins`: all of them, this cluster's included. */
export const GenerationInherited = defineEvent({ type: "GenerationInherited", fields: { origins: Origins } });
/** `abandoned`: agents that had not reported when an operator gave up on them. */
export const GenerationSettled = defineEvent({ type: "GenerationSettled", fields: { abandoned: Index } });

export const generationEvents = [GenerationBegun, GenerationInherited, GenerationSettled];
export type GenerationEvent = EventOf<(typeof generationEvents)[number]>;
