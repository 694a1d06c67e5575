/** The traffic of a service that has no routes: what the relays of its callers' nodes have counted. */
import * as Schema from "effect/Schema";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { trafficTopic } from "@aether/core/internal/delivery/routing/counters";
import type { World } from "@aether/core/internal/kernel/world";
import { isActive, placements } from "@aether/core/internal/workloads/placement/state";
import { SideReading, type TrafficReading } from "@aether/core/internal/delivery/routing/traffic";
import { addresses } from "@aether/core/internal/delivery/discovery/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";

const withinMs = 800;
/** The log holds at most so many readings as a stage's baseline. With more nodes, these are a sample that covers both sides. */
const nodesMax = 64;
const isReading = Schema.is(Schema.Array(SideReading));

/** It never rejects: a node that is late has no reading. */
export async function readRelays(
  world: World,
  ask: (question: Question) => Promise<readonly Reply[]>,
  service: string,
): Promise<readonly TrafficReading[]> {
  const names = callingNodes(world, service);
  if (names.length === 0) return [];
  const replies = await ask({ names, topic: trafficTopic, body: { relayed: service }, withinMs }).catch(() => []);
  return replies.flatMap(({ name, body }) => (isReading(body) ? [{ entrance: name, sides: body }] : []));
}

function callingNodes(world: World, service: string): readonly string[] {
  const address = world.get(addresses, service)?.row;
  if (address?.ports.some(({ protocol }) => protocol === "http") !== true) return [];
  const nodes = world
    .by(workloads, "uses", service)
    .filter(({ row: { spec } }) => spec.tenant === undefined || spec.tenant === address.tenant)
    .flatMap(({ id }) => world.by(placements, "workload", id).flatMap(({ row }) => (isActive(row) ? row.node : [])));
  const hasRelay = (node: string): boolean => {
    const agent = world.get(agents, node)?.row;
    return agent !== undefined && agent.contact !== "lost" && agent.report !== null;
  };
  return [...new Set(nodes)].filter(hasRelay).toSorted().slice(0, nodesMax);
}
