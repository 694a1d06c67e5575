/** The noun `workload` (docs/internals/workloads.md). */
import { defineNoun } from "../../kernel/noun.ts";
import { renderJobName } from "../../workloads/names/view.ts";
import { workloadEvents } from "../../workloads/workload/events.ts";
import { workloadBackup } from "../../workloads/workload/restore.ts";
import { evolveWorkload, workloads } from "../../workloads/workload/state.ts";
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
