import { viewKey } from "../../kernel/view-key.ts";
import type { RosterRow } from "./state.ts";

export const rostersInView = viewKey<RosterRow>("roster");
