import { agentUpgradeRules } from "./agent-upgrade/decide.ts";
import { agentUpgrade } from "./agent-upgrade/kind.ts";
import { agentUpgradeRoutes } from "./agent-upgrade/routes.ts";
import { disruption } from "./disruption/disruption.ts";
import { hostCheckRoutes } from "./host-check/routes.ts";
import { rosterRoutes } from "./nodes/routes.ts";
import type { DomainWithKinds } from "./operation/kind.ts";
import { protection } from "./protection/protection.ts";
import { nodeReboot, reboot } from "./reboot/nouns.ts";
import { restart, restartRules } from "./restart/kind.ts";
import { rolloutKind } from "./rollout/kind.ts";
import { rolloutNouns } from "./rollout/nouns.ts";
import { addedAgent } from "./node-scaling/added-agent.ts";

export const maintenanceDomain: DomainWithKinds = {
  nouns: [reboot, nodeReboot, disruption, protection, ...rolloutNouns, addedAgent],
  routes: [rosterRoutes, agentUpgradeRoutes, hostCheckRoutes],
  operationKinds: [rolloutKind, { ...agentUpgrade, rules: agentUpgradeRules }, { ...restart, rules: restartRules }],
};
