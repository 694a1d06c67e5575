import { agents } from "../../cluster/agent/state.ts";
import { levelSupports } from "../../kernel/features.ts";
import type { NounView } from "../../kernel/view.ts";
import { listBaseBackups } from "../backup/base-backups.ts";
import { catalogs } from "../backup/state.ts";
import { ReportDatabase } from "./commands.ts";
import type { DatabaseRow } from "./state.ts";
import { databasesInView, type DatabaseOrder } from "./view-key.ts";

export const databaseView: NounView<DatabaseRow, DatabaseOrder> = {
  key: databasesInView,
  to: { index: "view" },
  followsById: catalogs.name,
  render({ database, terms, node, incarnation, spans, needsBase, flushUntil }, level, world, id = "") {
    // An older agent runs the instance all the same, so the row is left out of its view, and not refused.
    if (!levelSupports(level, "databases") || world.get(agents, node)?.row.incarnation !== incarnation) return undefined;
    const bases = terms === null ? [] : listBaseBackups(world, id, terms).map(({ logAfter, endedAt }) => ({ logAfter, endedAt }));
    return {
      database,
      terms,
      bases,
      progress: { spans, needsBase: needsBase !== null },
      ...(flushUntil !== undefined && { flushUntil }),
    };
  },
  receipt: ReportDatabase.type,
};
