import { viewKey } from "../../kernel/view-key.ts";
import type { PlacementView } from "./assignment.ts";

/** An instance that a node is to run, stop or forget, under the placement's id. Only that node gets it. */
export const placementsInView = viewKey<PlacementView>("placement");
