/** Everything Aether knows: a domain is a folder here and one entry below (docs/internals/adding-a-noun.md). */
import { bundlesDomain } from "./bundles/nouns.ts";
import { clusterDomain } from "./cluster/nouns.ts";
import { deliveryDomain } from "./delivery/nouns.ts";
import { withBlueprintRenames } from "./delivery/rename/blueprint-renames.ts";
import { fencingDomain } from "./fencing/nouns.ts";
import { identityDomain } from "./identity/nouns.ts";
import { maintenanceDomain } from "./maintenance/nouns.ts";
import { metalDomain } from "./metal/nouns.ts";
import { migrationDomain } from "./migration/nouns.ts";
import { monitoringDomain } from "./monitoring/nouns.ts";
import { networkDomain } from "./network/nouns.ts";
import { schedulingDomain } from "./scheduling/nouns.ts";
import { sitesDomain } from "./sites/nouns.ts";
import { ownershipNoun, sourcesDomain } from "./sources/nouns.ts";
import { storageDomain } from "./storage/nouns.ts";
import { workloadsDomain } from "./workloads/nouns.ts";
import { restorationNouns } from "./cluster/restoration/restoration.ts";
import type { SecretGrant } from "./kernel/domain.ts";
import { sortNouns } from "./kernel/noun-order.ts";
import { makeRegistry, type Registry } from "./kernel/registry.ts";
import { migrations } from "./old-data/migrations.ts";
import { withDrainsFollowed } from "./maintenance/operation/follow-receipt.ts";
import type { DomainWithKinds } from "./maintenance/operation/kind.ts";
import { operationNouns } from "./maintenance/operation/nouns.ts";
import type { Catalog } from "./maintenance/operation/operation.ts";
import { rebootAdapter } from "./maintenance/reboot/adapter.ts";
import { alertRuleNoun } from "./monitoring/alert-rule/alert-rule.ts";
import { listKeepers } from "./storage/password-change/target.ts";
import { secretNoun } from "./workloads/secret/secret.ts";
import { gitSourceNoun } from "./sources/git-source/git-source.ts";
import { proposalNoun } from "./sources/proposal/proposal.ts";
import { guards } from "./guards.ts";
import { withGuards } from "./kernel/guard.ts";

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

const getRegistry = (): Registry => registry;

// Two rules do more than their own folders can know of: a deployment renames first, and the end of a drain advances its operation.
const ofDomains = domains
  .flatMap((domain) => domain.nouns)
  .map((noun) => withBlueprintRenames(getRegistry, noun))
  .map((noun) => withDrainsFollowed(operationCatalog.kinds, noun));

// These nouns are made here, because each needs something of all domains: grants, kinds, conditions, commands, backup codecs.
const sorted = sortNouns([
  ...ofDomains,
  secretNoun(secretGrants, listKeepers),
  ...operationNouns(operationCatalog),
  gitSourceNoun(getRegistry),
  proposalNoun(getRegistry),
]);
const nouns = [...sorted, alertRuleNoun(sorted), ownershipNoun(getRegistry)];
const restoring = restorationNouns(nouns.filter((noun) => noun.backup !== undefined));

export const registry: Registry = {
  ...makeRegistry([...nouns, ...restoring].map((noun) => withGuards(guards, getRegistry, noun))),
  migrations,
  secretGrants,
};
