/**
 * What an agent below the floor is told (docs/internals/cluster.md). Nothing renders things for its release any
 * more. So it gets only those that every release reads alike. The others are refused by name, and it keeps what it had of them.
 */
import { agentsInView } from "@aether/core/internal/cluster/agent/view-key";
import { generationInView } from "@aether/core/internal/cluster/generation/view-key";
import { membersInView } from "@aether/core/internal/cluster/member/view-key";
import { signaturesInView, signersInView } from "@aether/core/internal/identity/signature/view-key";
import { agentUpgradeKind } from "@aether/core/internal/maintenance/agent-upgrade/order";
import type { OrderView } from "@aether/core/internal/maintenance/operation/agent-order";
import { ordersInView } from "@aether/core/internal/maintenance/operation/view-key";
import type { PlacementView } from "@aether/core/internal/workloads/placement/assignment";
import { placementsInView } from "@aether/core/internal/workloads/placement/view-key";

/** Its own row and the generation give it its lease, the members' addresses its session, and the signers let it check a new release. */
const alwaysSent = [agentsInView, generationInView, membersInView, signersInView, signaturesInView];

export function suitsOutdatedAgent(thing: string, rendered: unknown): boolean {
  if (ordersInView.owns(thing)) return (rendered as OrderView).kind === agentUpgradeKind;
  // A singleton may have been placed elsewhere while the node was lost. With its next lease the agent would start it again.
  if (placementsInView.owns(thing)) return (rendered as PlacementView).wanted === "ended";
  return alwaysSent.some((key) => key.owns(thing));
}
