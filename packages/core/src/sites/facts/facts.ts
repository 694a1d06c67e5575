/** The noun `node-facts`; ids are the names of nodes. Only a node that has a bond, DRBD or an adapter has a row. */
import { agentLifecycle, agents } from "../../cluster/agent/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject } from "../../kernel/command.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { ReportNodeFacts, ReviewNodeFacts } from "./commands.ts";
import { factsConditions } from "./conditions.ts";
import { factsEvents, NodeFactsDropped, NodeFactsReported, NodeFactsRequested, type Facts } from "./events.ts";
import { factsInView, isReplicating, isUnknown, peerKey } from "./protocol.ts";
import { evolveFacts, nodeFacts } from "./state.ts";

function review(world: World, node: string): readonly DomainEvent[] {
  const agent = world.get(agents, node)?.row;
  const row = world.get(nodeFacts, node)?.row;
  const drop = row === undefined ? [] : [NodeFactsDropped.of(node, {})];
  if (agent === undefined || agentLifecycle(agent) !== "active") return drop;
  // After a reboot the agent may run before DRBD is loaded.
  if (agent.report?.state.hasFacts !== true) return row?.splitBrains.length === 0 ? drop : [];
  const isDue = agent.contact === "reachable" && row?.contact !== agent.contactIndex;
  return isDue ? [NodeFactsRequested.of(node, { contact: agent.contactIndex })] : [];
}

const controller: Controller = {
  name: "node-facts",
  reconcile: (world, wakeup) =>
    reviewEach(world, wakeup, [agents, nodeFacts], (node) =>
      review(world, node).length > 0 ? [ReviewNodeFacts.of(node, {})] : [],
    ),
};

/** To an agent that has started since, a split brain looks like a disconnect. It holds until the copies replicate again. */
function withSplitBrains(facts: Facts, known: readonly string[]): Facts {
  if (isUnknown(facts.drbd)) return facts;
  const drbd = facts.drbd.map((device) => ({
    ...device,
    peers: device.peers.map((peer) =>
      known.includes(peerKey(device, peer)) && !isReplicating(peer) ? { ...peer, splitBrain: true } : peer,
    ),
  }));
  return { ...facts, drbd };
}

const reportRule = ReportNodeFacts.decidedBy((world, { id, stamp, state: { contact, facts: reported } }, { actor }) => {
  if (actor.name !== id) return reject("forbidden", `agent ${actor.name} may not act for node ${id}`);
  const row = world.get(nodeFacts, id)?.row;
  if (row?.contact !== contact) return nothing;
  const { report } = row;
  const facts = withSplitBrains(reported, row.splitBrains);
  if (!isNewer(stamp, report?.stamp)) return reject("stale", `node ${id} has sent newer facts`);
  const isKnown = report?.contact === contact && report.stamp.boot === stamp.boot && isSameJson(report.facts, facts);
  return isKnown ? nothing : { events: [NodeFactsReported.of(id, { stamp, contact, facts })] };
});

export const factsNoun = defineNoun({
  ...nodeFacts,
  events: factsEvents,
  commands: [ReviewNodeFacts.decidedBy((world, { id }) => ({ events: review(world, id) })), reportRule],
  evolve: evolveFacts,
  controller,
  view: { key: factsInView, to: "self", render: ({ contact }) => ({ contact }), receipt: ReportNodeFacts.type },
  conditions: factsConditions,
});
