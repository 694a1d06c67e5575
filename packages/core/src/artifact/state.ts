/** A file that the members hold outside the log (docs/internals/artifacts.md). */
import type { EventContext } from "../kernel/event.ts";
import type { Table, World } from "../kernel/world.ts";
import type { ArtifactEvent, Tag } from "./events.ts";
import { shortDigest, tagText } from "./names.ts";

export interface ArtifactRow {
  readonly bytes: number;
  /** At least one. */
  readonly tags: readonly Tag[];
  /** When it was last uploaded or restored. */
  readonly touched: number;
}

const temporaryMs = 86_400_000;

export const expiryOf = ({ tags, touched }: ArtifactRow): number | null =>
  tags.every(({ temporary }) => temporary) ? touched + temporaryMs : null;

export const artifacts: Table<ArtifactRow, "name" | "tag" | "short"> = {
  name: "artifact",
  indexes: {
    name: ({ tags }) => [...new Set(tags.map(({ name }) => name))],
    tag: ({ tags }) => tags.map(tagText),
    short: (_row, id) => [shortDigest(id)],
  },
  due: expiryOf,
};

/** The workloads that name it, removed ones too. Their table is given by name, because their folder imports this one. */
export const usersOf = (world: World, digest: string): readonly string[] =>
  world.by("workload", "artifact", digest).map(({ id }) => id);

export function evolveArtifact(
  row: ArtifactRow | undefined,
  event: ArtifactEvent,
  { at }: EventContext,
): ArtifactRow | undefined {
  const others = (row?.tags ?? []).filter((tag) => tagText(tag) !== tagText(event));
  if (event.type === "ArtifactUntagged") return row === undefined || others.length === 0 ? undefined : { ...row, tags: others };
  const { bytes, name, version, file, temporary, uploaded, by } = event;
  return { bytes, tags: [...others, { name, version, file, temporary, uploaded, by }], touched: at };
}
