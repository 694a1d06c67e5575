import type { DomainWithKinds } from "../maintenance/operation/kind.ts";
import { fleetNouns } from "./fleet/nouns.ts";
import { siteHub } from "./hub/hub.ts";
import { siteProfile } from "./profile/profile.ts";
import { auditSink } from "./audit-sink/audit-sink.ts";
import { bondFlip } from "./bond-flip/kind.ts";
import { flipRules } from "./bond-flip/plan.ts";
import { bondFlipRoutes } from "./bond-flip/routes.ts";
import { factsNoun } from "./facts/facts.ts";
import { siteStatusRoutes } from "./status/routes.ts";
import { replicationUpgradeKind } from "./replication-upgrade/decide.ts";
import { replicationUpgradeRoutes } from "./replication-upgrade/routes.ts";

export const sitesDomain: DomainWithKinds = {
  routes: [siteStatusRoutes, bondFlipRoutes, replicationUpgradeRoutes],
  nouns: [factsNoun, auditSink, siteProfile, siteHub, ...fleetNouns],
  operationKinds: [{ ...bondFlip, rules: flipRules }, replicationUpgradeKind],
};
