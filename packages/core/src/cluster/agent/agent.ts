/** The noun `agent`; ids are the names of nodes. */
import { defineNoun } from "../../kernel/noun.ts";
import { agentWarning, nodeCloned, nodeDiskFull, nodeLost } from "./conditions.ts";
import { storagePoolLow } from "./pool-faults.ts";
import { agentController } from "./controller.ts";
import { agentRules } from "./decide.ts";
import { agentEvents } from "./events.ts";
import { joinRules } from "./join.ts";
import { agentBackup } from "./restore.ts";
import { agentNodeRoutes, agentRoutes } from "./routes.ts";
import { agents, evolveAgent } from "./state.ts";
import { agentView, renderNodeAddresses } from "./view.ts";
import { needsNodeAddresses } from "../cluster/port-policy.ts";

export const agent = defineNoun({
  ...agents,
  events: agentEvents,
  commands: [...joinRules, ...agentRules],
  evolve: evolveAgent,
  controller: agentController,
  routes: [agentNodeRoutes, agentRoutes],
  view: agentView,
  broadcast: { render: renderNodeAddresses, isWithheld: (world) => !needsNodeAddresses(world) },
  backup: agentBackup,
  conditions: [nodeLost, nodeCloned, nodeDiskFull, agentWarning, storagePoolLow],
});
