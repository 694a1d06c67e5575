/** The nouns `app-service` and `deployment`. Each rule of a deployment also plans its service, so both sets of rules stand here. */
import { expiryRules, lifetimeController } from "../copies/expiry.ts";
import { generateSecretRule } from "../copies/generated-secrets.ts";
import { deploymentConditions } from "../deployment/conditions.ts";
import { deploymentEvents } from "../deployment/events.ts";
import { deployments, evolveDeployment } from "../deployment/state.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { renderServiceName } from "../../workloads/names/view.ts";
import { scalingRoutes } from "../scaling/routes.ts";
import { serviceDown } from "./conditions.ts";
import { deployRule } from "./deploy-rule.ts";
import { serviceEvents } from "./events.ts";
import { serviceBackup } from "./restore.ts";
import { applicationRoutes, deploymentRoutes } from "./routes.ts";
import { serviceRules } from "./service-rules.ts";
import { evolveService, services } from "./state.ts";
import { steeringRules } from "./steering-rules.ts";
import { verdictRules } from "./canary-verdict-rules.ts";
import { renameRoutes } from "../rename/routes.ts";
import { renameRules } from "../rename/rules.ts";
import { instanceRules } from "./instance-rules.ts";
import { stopRoutes } from "./stop-routes.ts";
import { stopRules } from "./stop-rules.ts";
import { sealValuesRule, valuesUnsealed } from "./sealing.ts";

export const appService = defineNoun({
  ...services,
  events: serviceEvents,
  commands: [
    deployRule,
    ...serviceRules,
    ...stopRules,
    ...instanceRules,
    ...renameRules,
    ...expiryRules,
    generateSecretRule,
    sealValuesRule,
  ],
  controller: lifetimeController,
  evolve: evolveService,
  broadcast: { render: renderServiceName },
  routes: [applicationRoutes, scalingRoutes, stopRoutes, renameRoutes],
  backup: serviceBackup,
  conditions: [serviceDown, valuesUnsealed],
});

export const deployment = defineNoun({
  ...deployments,
  events: deploymentEvents,
  commands: [...steeringRules, ...verdictRules],
  evolve: evolveDeployment,
  routes: [deploymentRoutes],
  conditions: deploymentConditions,
});
