/**
 * A node's facts as far as they can be relied on (docs/internals/sites.md). The agent replaces a reading that is 30 s old by
 * `unknown`, and its heartbeats prove that it still can. So the rows alone say whether facts are fresh, and readings need not be events.
 */
import { agentLifecycle, agents } from "../../cluster/agent/state.ts";
import type { World } from "../../kernel/world.ts";
import { type Facts } from "./events.ts";
import { nodeFacts } from "./state.ts";
import { isUnknown } from "./protocol.ts";
import { resourcePrefix } from "../../storage/drbd/order.ts";
import { peersOf } from "../../storage/drbd/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { isMirrored } from "../../workloads/spec/drivers.ts";

export const unknownFacts = (unknown: string): Facts => ({ bonds: { unknown }, drbd: { unknown }, tools: { unknown } });

/** For a gate, `unknown` means closed. */
export function factsOf(world: World, node: string): Facts {
  const agent = world.get(agents, node)?.row;
  if (agent === undefined || agentLifecycle(agent) !== "active") return unknownFacts("it has no agent");
  if (agent.report === null) return unknownFacts("its agent has never reported");
  if (agent.contact !== "reachable") return unknownFacts(`its agent is ${agent.contact}`);
  if (agent.report.state.hasFacts === undefined) return unknownFacts("its agent has not said whether it has any");
  if (!agent.report.state.hasFacts) return { bonds: [], drbd: [], tools: [] };
  const report = world.get(nodeFacts, node)?.row.report;
  const isCurrent = report?.contact === agent.contactIndex && report.stamp.boot === agent.report.stamp.boot;
  return isCurrent ? withoutAbsentPeers(world, report.facts) : unknownFacts("its agent has yet to report them");
}

/** DRBD 8.4 shows a resource without a peer as one that has lost it. Of Aether's own volumes, the row tells which it is. */
function withoutAbsentPeers(world: World, facts: Facts): Facts {
  const isAlone = (resource: string): boolean => {
    const row = resource.startsWith(resourcePrefix) ? world.get(volumes, resource.slice(resourcePrefix.length))?.row : undefined;
    return (
      row !== undefined &&
      isMirrored(row.driver) &&
      peersOf(row).every(({ state, trial }) => state === "preparing" && trial !== undefined)
    );
  };
  if (isUnknown(facts.drbd) || !facts.drbd.some(({ resource }) => isAlone(resource))) return facts;
  return { ...facts, drbd: facts.drbd.map((device) => (isAlone(device.resource) ? { ...device, peers: [] } : device)) };
}

export const bondsOf = (world: World, node: string): Facts["bonds"] => factsOf(world, node).bonds;
