/** An artifact's row in a backup. A restore deletes none: undoing it would need the bytes. */
import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import type { BackupCodec } from "../../kernel/noun.ts";
import { ArtifactBytes, ArtifactTagged, Tag } from "./events.ts";
import { digestPattern, isBlobTag, tagText } from "./names.ts";
import { artifacts, type ArtifactRow } from "./state.ts";

const Desired = Schema.Struct({ bytes: ArtifactBytes, tags: Schema.NonEmptyArray(Tag) });
export const isDesiredArtifact = Schema.is(Desired);

export const artifactBackup: BackupCodec<ArtifactRow> = {
  folder: "artifacts",
  v: 1,
  upcast: {},
  wanted: ({ bytes, tags }) => ({ bytes, tags }),
  observed: ({ touched }) => ({ touched }),
  row: (wanted, observed) => ({ ...(wanted as typeof Desired.Type), ...(observed as Pick<ArtifactRow, "touched">) }),
  restore: (id, now, wanted) => {
    if (wanted === undefined) return "a restore deletes no artifacts";
    if (!digestPattern.test(id) || !isDesiredArtifact(wanted)) return "the backup does not describe an artifact";
    // A blob of an unfinished push would expire under the restored role bundle that needs it.
    const isLasting = wanted.tags.some((tag) => isBlobTag(tag) && !tag.temporary);
    const there = new Set(now?.tags.filter((tag) => !(isLasting && isBlobTag(tag) && tag.temporary)).map(tagText));
    return wanted.tags
      .filter((tag) => !there.has(tagText(tag)))
      .map(({ name, version, file, temporary, uploaded, by }) =>
        ArtifactTagged.of(id, { name, version, file, temporary, uploaded, by, bytes: wanted.bytes }),
      );
  },
  check: (before, after, changed) => {
    for (const id of changed) {
      const tags = after.get(artifacts, id)?.row.tags.map(tagText) ?? [];
      const taken = tags.find((tag) => before.by(artifacts, "tag", tag).some((owner) => owner.id !== id));
      if (taken !== undefined)
        return reject(
          "conflict",
          `artifact ${taken} has other content now than in the backup`,
          `first: aether artifact remove ${taken}`,
        );
    }
    return null;
  },
};
