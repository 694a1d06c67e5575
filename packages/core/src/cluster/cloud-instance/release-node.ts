/** Frees a node from a machine that is gone, so that a new machine can take the node's name. */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { PlacementAbandoned, PlacementFenced } from "../../workloads/placement/events.ts";
import { endsByFence, placements } from "../../workloads/placement/state.ts";
import { AgentExpected, AgentLabelled, AgentLost } from "../agent/events.ts";
import { agents, isMonitored } from "../agent/state.ts";
import { isDrained } from "../agent/transitions.ts";
import { isProvided } from "../fence-levels/effective-levels.ts";
import { NodeDrainCancelled } from "../member/events.ts";
import { members } from "../member/state.ts";
import type { CloudInstanceRow } from "./state.ts";
import { VolumeLeftoversReported, VolumeLost } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { supports } from "../cluster/state.ts";

/** Volumes stay bound to the name. A node never makes a used volume again, so no instance starts on an empty one. */
export function releaseNode(world: World, machine: CloudInstanceRow): readonly DomainEvent[] {
  const { node } = machine;
  const expected = machine.agent === undefined ? expectMember(world, node) : expectAgent(world, node);
  return [...endWork(world, node), ...expected];
}

/** For the entry that proves the node's machine deleted. Synchronous copies record their own hosts. */
export function recordLostVolumes(world: World, node: string): readonly DomainEvent[] {
  if (!supports(world, "lostVolumes") || !isProvided(world, node)) return [];
  const held = world.by(volumes, "kept", node).filter(({ row }) => row.used && row.lost === undefined && row.drbd === undefined);
  const left = world.by(volumes, "view", node).filter(({ row }) => row.leftEmptyOn?.includes(node) === true);
  return [
    ...held.map(({ id }) => VolumeLost.of(id, {})),
    ...left.map(({ id }) => VolumeLeftoversReported.of(id, { node, folders: [] })),
  ];
}

/** The placements must end now: no fence can prove anything about this host once another has its name. */
function endWork(world: World, node: string): readonly DomainEvent[] {
  const agent = world.get(agents, node)?.row;
  if (agent === undefined || !isMonitored(agent) || !isProvided(world, node)) return [];
  const ended = world
    .by(placements, "node", node)
    .filter(({ row }) => row.incarnation === agent.incarnation)
    .map(({ id, row }) => (endsByFence(row) ? PlacementFenced : PlacementAbandoned).of(id, {}));
  // A deleted machine holds no lease, so the next agent need not wait for one to run out.
  return agent.contact === "lost" ? ended : [...ended, AgentLost.of(node, {})];
}

/** Only a member on duty may rejoin. */
function expectMember(world: World, node: string): readonly DomainEvent[] {
  const member = world.get(members, node)?.row;
  return member !== undefined && isDrained(member.duty) ? [NodeDrainCancelled.of(node, {})] : [];
}

/** The agent keeps its profile, and with that its pool. */
function expectAgent(world: World, node: string): readonly DomainEvent[] {
  const agent = world.get(agents, node)?.row;
  if (agent === undefined || agent.duty === "shutting-down" || !isProvided(world, node)) return [];
  return [AgentExpected.of(node, {}), AgentLabelled.of(node, { profile: agent.profile })];
}
