import { planNodes, type ProvisioningSettings, type ProvisioningFacts, type Act } from "../plan.ts";

/** The acts for all nodes. Pure. `now` is cluster time. */
export const planProvisioning = (facts: ProvisioningFacts, settings: ProvisioningSettings, now: number): readonly Act[] =>
  planNodes(facts, settings, now, "all").flatMap(({ act }) => act ?? []);
