/** What happens to artifacts. The id is the digest. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, matching, text, Timestamp } from "../../kernel/fields.ts";
import { artifactBytesMax, tagNamePattern, tagWord } from "./names.ts";

const Word = matching(tagWord.pattern, tagWord.expected);
export const ArtifactBytes = between(1, artifactBytesMax);
export const TagName = Schema.Struct({ name: matching(tagNamePattern, tagWord.expected), version: Word });

export const NewTag = Schema.Struct({
  ...TagName.fields,
  /** What the file is called on a node. */
  file: matching(/^(?!\.\.?$)[^/\p{Cc}]{1,255}$/u, "a file's name without a folder or control characters"),
  /** An artifact that has only temporary tags expires once no workload names it. */
  temporary: Schema.Boolean,
});
export type NewTag = typeof NewTag.Type;

/** `by` is "role:name". */
export const Tag = Schema.Struct({ ...NewTag.fields, uploaded: Timestamp, by: text(200) });
export type Tag = typeof Tag.Type;

export const ArtifactTagged = defineEvent({
  type: "ArtifactTagged",
  fields: { ...Tag.fields, bytes: ArtifactBytes },
});
/** The artifact ends with its last tag. */
export const ArtifactUntagged = defineEvent({ type: "ArtifactUntagged", fields: TagName.fields });

export const artifactEvents = [ArtifactTagged, ArtifactUntagged];
export type ArtifactEvent = EventOf<(typeof artifactEvents)[number]>;
