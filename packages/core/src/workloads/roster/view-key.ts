import { viewKey } from "../../kernel/view-key.ts";
import type { RosterRow } from "./state.ts";

/** The members of a service's peer group, under the workload's id. All agents get them. */
export const rostersInView = viewKey<RosterRow>("roster");
