/** The noun `agent`; ids are the names of nodes. */
import { defineNoun } from "../../kernel/noun.ts";
import { agentWarning, nodeCloned, nodeDiskFull, nodeLost } from "./conditions.ts";
import { snapshotOverflowed, storagePoolLow } from "./pool-faults.ts";
import { agentController } from "./controller.ts";
import { agentRules } from "./decide.ts";
import { agentEvents } from "./events.ts";
import { joinRules } from "./join.ts";
import { agentBackup } from "./restore.ts";
import { agentNodeRoutes, agentRoutes } from "./routes.ts";
import { agents, evolveAgent } from "./state.ts";
import { agentView, renderNodeAddresses } from "./view.ts";
import { networkSettingsOf } from "../cluster/port-policy.ts";

export const agent = defineNoun({
  ...agents,
  events: agentEvents,
  commands: [...joinRules, ...agentRules],
  evolve: evolveAgent,
  controller: agentController,
  routes: [agentNodeRoutes, agentRoutes],
  view: agentView,
  // In an enforcing private network no port admits other nodes, and a node knows only its peers.
  broadcast: { render: renderNodeAddresses, isWithheld: (world) => networkSettingsOf(world)?.mode === "enforcing" },
  backup: agentBackup,
  conditions: [nodeLost, nodeCloned, nodeDiskFull, agentWarning, storagePoolLow, snapshotOverflowed],
});
