/** Everything Aether knows: a domain is a folder here and one entry below (docs/internals/adding-a-noun.md). */
import { bundlesDomain } from "./bundles/nouns.ts";
import { clusterDomain } from "./cluster/nouns.ts";
import { withBalancerGuard } from "./delivery/application/balancer-guard.ts";
import { deliveryDomain } from "./delivery/nouns.ts";
import { withBlueprintRenames } from "./delivery/rename/blueprint-renames.ts";
import { fencingDomain } from "./fencing/nouns.ts";
import { withAdminGuard } from "./identity/admin/guard.ts";
import { identityDomain } from "./identity/nouns.ts";
import { maintenanceDomain } from "./maintenance/nouns.ts";
import { metalDomain } from "./metal/nouns.ts";
import { migrationDomain } from "./migration/nouns.ts";
import { monitoringDomain } from "./monitoring/nouns.ts";
import { withNetworkGuard } from "./network/mode/guard.ts";
import { networkDomain } from "./network/nouns.ts";
import { schedulingDomain } from "./scheduling/nouns.ts";
import { sitesDomain } from "./sites/nouns.ts";
import { withSiteGates } from "./sites/profile/gates.ts";
import { withObserverGuard } from "./sites/observer/guard.ts";
import { ownershipNoun, sourcesDomain } from "./sources/nouns.ts";
import { withCommitRule } from "./sources/git-source/git-source.ts";
import { withSourcesSuspended } from "./sources/git-source/suspend-on-restore.ts";
import { withOwnerGuard } from "./sources/ownership/guard.ts";
import { storageDomain } from "./storage/nouns.ts";
import { withPromotionGuard } from "./storage/volume/promotion-guard.ts";
import { workloadsDomain } from "./workloads/nouns.ts";
import { restorationNouns } from "./cluster/restoration/restoration.ts";
import type { SecretGrant } from "./kernel/domain.ts";
import { sortNouns } from "./kernel/noun-order.ts";
import { makeRegistry, type Registry } from "./kernel/registry.ts";
import { withDrainsFollowed } from "./maintenance/operation/follow-receipt.ts";
import type { DomainWithKinds } from "./maintenance/operation/kind.ts";
import { operationNouns } from "./maintenance/operation/nouns.ts";
import type { Catalog } from "./maintenance/operation/operation.ts";
import { rebootAdapter } from "./maintenance/reboot/adapter.ts";
import { alertRuleNoun } from "./monitoring/alert-rule/alert-rule.ts";
import { withDataGuard } from "./sources/data-guard/guard.ts";
import { secretNoun } from "./workloads/secret/secret.ts";

export const domains: readonly DomainWithKinds[] = [
  clusterDomain,
  identityDomain,
  workloadsDomain,
  storageDomain,
  fencingDomain,
  metalDomain,
  schedulingDomain,
  maintenanceDomain,
  migrationDomain,
  bundlesDomain,
  deliveryDomain,
  networkDomain,
  monitoringDomain,
  sourcesDomain,
  sitesDomain,
];

export const secretGrants: readonly SecretGrant[] = domains.flatMap((domain) => domain.secretGrants ?? []);

export const operationCatalog: Catalog = {
  kinds: domains.flatMap((domain) => domain.operationKinds ?? []),
  adapter: rebootAdapter,
};

// These nouns are made here, because each needs something of all domains: grants, kinds, conditions, commands, backup codecs.
const listed = sortNouns([
  ...domains
    .flatMap((domain) => domain.nouns)
    .map(withPromotionGuard)
    .map(withNetworkGuard)
    .map(withBalancerGuard)
    .map((noun) => withBlueprintRenames(() => objectRegistry, noun))
    .map((noun) => withDrainsFollowed(operationCatalog.kinds, noun)),
  secretNoun(secretGrants),
  ...operationNouns(operationCatalog),
]).map(withSiteGates);

/** For plans of objects, which see to owners themselves, and pass the guard of data as a whole: its commands have every other guard. */
export const objectRegistry: Registry = makeRegistry(
  [...listed, alertRuleNoun(listed)].map(withObserverGuard).map(withAdminGuard),
);

const nouns = [
  ...objectRegistry.nouns.map((noun) => withCommitRule(objectRegistry, withOwnerGuard(objectRegistry, noun))),
  ownershipNoun(objectRegistry),
];

const restoring = restorationNouns(nouns.filter((noun) => noun.backup !== undefined))
  .map(withAdminGuard)
  .map((noun) => withSourcesSuspended(objectRegistry, noun));

export const registry: Registry = makeRegistry([...nouns, ...restoring].map((noun) => withDataGuard(objectRegistry, noun)));
