/** A backup brings the origins of its agents. Origins that are new here make the cluster begin a generation. */
import * as Schema from "effect/Schema";
import type { Noun } from "../../kernel/noun.ts";
import { GenerationInherited, Origins } from "./events.ts";
import { generationId, type GenerationRow } from "./state.ts";

const isDesired = Schema.is(Schema.Struct({ origins: Origins }));

export const generationBackup: NonNullable<Noun<GenerationRow>["backup"]> = {
  folder: "generation",
  v: 1,
  upcast: {},
  wanted: ({ origins }) => ({ origins }),
  observed: ({ origins: _origins, ...observed }) => observed,
  row: (wanted, observed) => ({ ...(observed as GenerationRow), ...(wanted as Pick<GenerationRow, "origins">) }),
  restore: (id, now, wanted) => {
    if (wanted === undefined) return [];
    if (id !== generationId || !isDesired(wanted)) return "the backup does not describe a generation";
    const merged = { origins: [...new Set([...(now?.origins ?? []), ...wanted.origins])].toSorted() };
    if (merged.origins.length === now?.origins.length) return [];
    return isDesired(merged) ? [GenerationInherited.of(id, merged)] : "this cluster has taken over the agents of too many others";
  },
};
