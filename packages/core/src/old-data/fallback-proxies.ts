/** Until 0.8.0 the proxy `auto` was HAProxy wherever the agent found one. An entrance keeps the kind that it runs. */
import { entrances, type EntranceRow } from "../delivery/ingress/state.ts";
import type { Migration } from "../kernel/migration.ts";

export const writeDownProxies: Migration<EntranceRow> = {
  level: 9,
  noun: entrances.name,
  row(row) {
    const keptProxy = row.report?.state.proxy ?? null;
    return row.settings.proxy === "auto" && keptProxy !== null ? { ...row, keptProxy } : row;
  },
};
