/** All that a template asks of a node besides room, as members put it into a call for bids. */
import { featureNeed } from "../../kernel/features.ts";
import { listAgentUses } from "./feature-uses.ts";
import { listNeeds } from "./needs.ts";
import { needsPeerAddress, peerAddressNeed } from "./peers.ts";
import type { Template } from "./spec.ts";

export function requiredCapabilities(template: Template, tenant: string | undefined): readonly string[] {
  const featureNeeds = listAgentUses(template).map(({ feature, name }) => featureNeed(feature, name));
  if (needsPeerAddress(template)) featureNeeds.push(`${peerAddressNeed}:${template.kind}`);
  return listNeeds(template, tenant, featureNeeds);
}
