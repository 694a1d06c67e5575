/** All that a template asks of a node besides room, as members put it into a call for bids. */
import { declarationOf, featureNeed, type FeatureUse } from "../../kernel/features.ts";
import { listAgentUses } from "./feature-uses.ts";
import { listNeeds, scopedNamesNeed } from "./needs.ts";
import { needsPeerAddress, peerAddressNeed } from "./peers.ts";
import type { Template } from "./spec.ts";

export function requiredCapabilities(template: Template, tenant: string | undefined): readonly string[] {
  const featureNeeds = listAgentUses(template).flatMap(needsOfUse);
  if (needsPeerAddress(template)) featureNeeds.push(`${peerAddressNeed}:${template.kind}`);
  return listNeeds(template, tenant, featureNeeds);
}

function needsOfUse({ feature, name }: FeatureUse): readonly string[] {
  if (declarationOf(feature).hasOwnNeeds === true || name === "stop.hook_timeout") return [];
  if (feature === "scopedNames") return [scopedNamesNeed];
  return [featureNeed(feature, name === "ports.through" ? "a range of ports" : name)];
}
