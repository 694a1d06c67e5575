/** The noun `workload` (docs/internals/workloads/workloads.md). */
import { defineNoun } from "../../kernel/noun.ts";
import { renderJobName } from "../names/view.ts";
import { workloadEvents } from "./events.ts";
import { workloadBackup } from "./restore.ts";
import { evolveWorkload, workloads } from "./state.ts";
import { workloadConditions } from "./conditions.ts";
import { workloadRoutes } from "./routes.ts";
import { workloadRules } from "./decide.ts";

export const workload = defineNoun({
  ...workloads,
  events: workloadEvents,
  commands: workloadRules,
  evolve: evolveWorkload,
  routes: [workloadRoutes],
  broadcast: { render: renderJobName },
  backup: workloadBackup,
  conditions: workloadConditions,
});
