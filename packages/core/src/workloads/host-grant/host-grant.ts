import { declaredBackup } from "../../kernel/declared-backup.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { hostGrantRules } from "./decide.ts";
import { HostGrant, hostGrantEvents, HostGrantRemoved, HostGrantSet } from "./events.ts";
import { hostGrantRoutes } from "./routes.ts";
import { evolveHostGrant, hostGrants } from "./state.ts";

export const hostGrant = defineNoun({
  ...hostGrants,
  events: hostGrantEvents,
  commands: hostGrantRules,
  evolve: evolveHostGrant,
  routes: [hostGrantRoutes],
  backup: declaredBackup(
    "host-grants",
    HostGrant,
    (id, row) => HostGrantSet.of(id, row),
    (id) => [HostGrantRemoved.of(id, {})],
  ),
});
