import type { BackupFacts } from "../../kernel/noun.ts";
import type { PlacementRow } from "./state.ts";

/** Only what is fixed for a placement's life, so its file is written once. */
export const placementFacts: BackupFacts<PlacementRow> = {
  folder: "placements",
  of: ({ ended, node, reservation, revision, placed }) => (ended === null ? { node, reservation, revision, placed } : undefined),
};
