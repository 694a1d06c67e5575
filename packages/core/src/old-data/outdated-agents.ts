/**
 * What an agent below the floor is told (docs/internals/cluster/agents.md#outdated-agents). Nothing renders things for its release any
 * more. So it gets only those that every release reads alike. The others are refused by name, and it keeps what it had of them.
 */
import { agentsInView } from "../cluster/agent/view-key.ts";
import { generationInView } from "../cluster/generation/view-key.ts";
import { membersInView } from "../cluster/member/view-key.ts";
import { signaturesInView, signersInView } from "../identity/signature/view-key.ts";
import { agentUpgradeKind } from "../maintenance/agent-upgrade/order.ts";
import type { OrderView } from "../maintenance/operation/agent-order.ts";
import { ordersInView } from "../maintenance/operation/view-key.ts";
import type { PlacementView } from "../workloads/placement/assignment.ts";
import { placementsInView } from "../workloads/placement/view-key.ts";

/** Its own row and the generation give it its lease, the members' addresses its session, and the signers let it check a new release. */
const alwaysSent = [agentsInView, generationInView, membersInView, signersInView, signaturesInView];

export function suitsOutdatedAgent(thing: string, rendered: unknown): boolean {
  if (ordersInView.owns(thing)) return (rendered as OrderView).kind === agentUpgradeKind;
  // A singleton may have been placed elsewhere while the node was lost. With its next lease the agent would start it again.
  if (placementsInView.owns(thing)) return (rendered as PlacementView).wanted === "ended";
  return alwaysSent.some((key) => key.owns(thing));
}
