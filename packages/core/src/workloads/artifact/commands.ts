/** What can be asked of artifacts. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { Timestamp } from "../../kernel/fields.ts";
import { Digest } from "../spec/spec.ts";
import { ArtifactBytes, NewTag, Tag } from "./events.ts";

/** The member vouches that a quorum held the bytes at `heldAt`. */
export const TagArtifact = defineCommand({
  type: "TagArtifact",
  roles: ["member"],
  id: Digest,
  fields: { bytes: ArtifactBytes, tag: NewTag, by: Tag.fields.by, heldAt: Timestamp },
});
/** Removes the tag "NAME:VERSION", or else all. Answer `{digest, deleted, left}`, with lists of tags. */
export const DeleteArtifact = defineCommand({
  type: "DeleteArtifact",
  roles: ["operator"],
  tenants: "own",
  id: Digest,
  fields: { tag: Schema.optional(Schema.String) },
});
export const ExpireArtifact = defineCommand({ type: "ExpireArtifact", roles: ["member"], id: Digest, fields: {} });
