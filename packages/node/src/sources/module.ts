/** Plans of `aether apply` on a member. */
import type { AgentService } from "../cluster/agent-sessions/service.ts";
import { defineModule } from "../cluster/module-contract.ts";
import type { ClusterServices } from "../cluster/module.ts";
import { planHandlers } from "./plan-handlers.ts";

export const sourcesModule = defineModule<ClusterServices & { readonly agents: AgentService }, object, object>({
  handlers: (serve) => serve(planHandlers, (s) => ({ ...s.operations, agents: s.agents })),
});
