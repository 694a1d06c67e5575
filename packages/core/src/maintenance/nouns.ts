import type { Domain } from "../kernel/domain.ts";
import { disruption } from "./disruption/disruption.ts";
import { rosterRoutes } from "./nodes/routes.ts";
import { nodeReboot, reboot } from "./reboot/nouns.ts";

export const maintenanceDomain: Domain = {
  nouns: [reboot, nodeReboot, disruption],
  routes: [rosterRoutes],
};
