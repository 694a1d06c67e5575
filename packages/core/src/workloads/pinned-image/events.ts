import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { text } from "../../kernel/fields.ts";

export const pinnedImageFields = {
  /** "host/repository@sha256:…". */
  reference: text(512),
  /** Nodes that have it keep it, also without a container. */
  kept: Schema.Boolean,
  /** Null, unless the registry has answered that it does not have the digest. Then one of the things that need it. */
  droppedFor: Schema.NullOr(Schema.Struct({ kind: Schema.Literals(["workload", "service", "rollback"]), name: text(128) })),
};

export const PinnedImageRecorded = defineEvent({ type: "PinnedImageRecorded", fields: pinnedImageFields });
/** It is neither kept nor dropped any more. */
export const PinnedImageForgotten = defineEvent({ type: "PinnedImageForgotten", fields: {} });

export const pinnedImageEvents = [PinnedImageRecorded, PinnedImageForgotten];
export type PinnedImageEvent = EventOf<(typeof pinnedImageEvents)[number]>;
