import { agents } from "../../cluster/agent/state.ts";
import { levelSupports } from "../../kernel/features.ts";
import type { NounView } from "../../kernel/view.ts";
import { ReportDatabase } from "./commands.ts";
import type { DatabaseRow } from "./state.ts";
import { databasesInView, type DatabaseOrder } from "./view-key.ts";

export const databaseView: NounView<DatabaseRow, DatabaseOrder> = {
  key: databasesInView,
  to: { index: "view" },
  render({ database, terms, node, incarnation }, level, world) {
    // An older agent runs the instance all the same, so the row is left out of its view, and not refused.
    if (!levelSupports(level, "databases") || world.get(agents, node)?.row.incarnation !== incarnation) return undefined;
    return { database, terms };
  },
  receipt: ReportDatabase.type,
};
