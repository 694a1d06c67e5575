import { declaredBackup } from "../../kernel/declared-backup.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { thresholdRules } from "./decide.ts";
import { Shares, ThresholdsSet } from "./events.ts";
import { thresholdRoutes } from "./routes.ts";
import { scopedThresholds } from "./state.ts";

const set = (id: string, shares: Shares) => ThresholdsSet.of(id, { shares });

export const threshold = defineNoun({
  ...scopedThresholds,
  events: [ThresholdsSet],
  commands: thresholdRules,
  evolve: (_row, { shares }) => (Object.keys(shares).length === 0 ? undefined : shares),
  routes: [thresholdRoutes],
  backup: declaredBackup("thresholds", Shares, set, (id) => [set(id, {})]),
});
