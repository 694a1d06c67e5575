import { viewKey } from "../../kernel/view-key.ts";
import type { EntranceView } from "./settings.ts";

/** The settings of a node's proxy, under the node's name. Only that node gets them. */
export const entrancesInView = viewKey<EntranceView>("entrance");
