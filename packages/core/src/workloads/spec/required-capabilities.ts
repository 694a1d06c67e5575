/** All that a template asks of a node besides room, as members put it into a call for bids. */
import { featureNeed, type Feature, type FeatureUse } from "../../kernel/features.ts";
import { listAgentUses } from "./feature-uses.ts";
import { listNeeds, scopedNamesNeed } from "./needs.ts";
import { needsPeerAddress, peerAddressNeed } from "./peers.ts";
import type { Template } from "./spec.ts";

export function requiredCapabilities(template: Template, tenant: string | undefined): readonly string[] {
  const featureNeeds = listAgentUses(template).flatMap(needsOfUse);
  if (needsPeerAddress(template)) featureNeeds.push(`${peerAddressNeed}:${template.kind}`);
  return listNeeds(template, tenant, featureNeeds);
}

/**
 * These were released without a need for their level; most have one that the node probes, such as `host-access:…`. The number of a
 * template's needs is limited, so one more could make a stored spec invalid.
 */
const withoutLevelNeed: readonly Feature[] = [
  "names",
  "volumeSettings",
  "hostAccess",
  "processors",
  "privatePorts",
  "privateNetwork",
  "workloadMetrics",
];

function needsOfUse({ feature, name }: FeatureUse): readonly string[] {
  if (withoutLevelNeed.includes(feature) || name === "stop.hook_timeout") return [];
  if (feature === "scopedNames") return [scopedNamesNeed];
  return [featureNeed(feature, name === "ports.through" ? "a range of ports" : name)];
}
