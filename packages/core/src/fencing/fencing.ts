import { declaredBackup } from "../kernel/declared-backup.ts";
import { defineNoun } from "../kernel/noun.ts";
import { fencingRules } from "./decide.ts";
import { Fencing, fencingEvents, FencingRemoved, FencingSet } from "./events.ts";
import { evolveFencing, fencings } from "./state.ts";

export const fencing = defineNoun({
  ...fencings,
  events: fencingEvents,
  commands: fencingRules,
  evolve: evolveFencing,
  backup: declaredBackup(
    "fencing",
    Fencing,
    (id, row) => FencingSet.of(id, { fencing: row }),
    (id) => [FencingRemoved.of(id, {})],
  ),
});
