/** What must hold before a flip is armed. It is asked for the plan, and again in the entry that arms both ends. */
import { describeDisruption, disruptionOf } from "../../cluster/disruption/state.ts";
import { members } from "../../cluster/member/state.ts";
import { fences } from "../../fencing/fence/state.ts";
import type { World } from "../../kernel/world.ts";
import { isUnderWay, operations, targets } from "../../maintenance/operation/state.ts";
import { volumeJobs } from "../../storage/job/state.ts";
import { volumeMigrations } from "../../migration/volume/state.ts";
import { migrations } from "../../migration/vm/state.ts";
import { factsOf } from "../facts/fresh.ts";
import { isUnknown } from "../facts/protocol.ts";
import { nodeFacts, resourcesOf } from "../facts/state.ts";
import { bondFault, replicationFault } from "./protocol.ts";
import type { FlipSpec } from "./spec.ts";
import { describeJobInTheWay } from "../../storage/job/in-the-way.ts";

/** `isUnknown`: the facts are not fresh. That closes the gate too, but may end by itself. */
export interface Obstacle {
  readonly why: string;
  readonly isUnknown: boolean;
}

export function findObstacle(world: World, { bond, from, ends }: FlipSpec): Obstacle | null {
  for (const { node, ports } of ends) {
    const { bonds, drbd } = factsOf(world, node);
    if (isUnknown(bonds)) return { why: `the bonds of ${node} are unknown: ${bonds.unknown}`, isUnknown: true };
    if (isUnknown(drbd)) return { why: `the state of DRBD on ${node} is unknown: ${drbd.unknown}`, isUnknown: true };
    const ofBond = bondFault(bonds.find(({ name }) => name === bond) ?? null, from, ports);
    if (ofBond !== null) return { why: `${bond} of ${node} ${ofBond}`, isUnknown: false };
    // A resource that the other end has too is meant to replicate, even if somebody has disconnected it.
    const shared = ends
      .flatMap((end) => (end.node === node ? [] : (world.get(nodeFacts, end.node)?.row ?? [])))
      .flatMap(resourcesOf);
    const ofCopies = replicationFault(drbd, shared);
    if (ofCopies !== null) return { why: `on ${node}, ${ofCopies}`, isUnknown: false };
  }
  return null;
}

/** What the flip waits for, since it would interrupt it; or null. From then on the nodes' protection holds such work back. */
export function findOtherWork(world: World, { ends }: FlipSpec): string | null {
  const nodes = ends.map(({ node }) => node);
  const sharing = world
    .by(operations, "is", "open")
    .flatMap(({ id, row }) => (row.holds === undefined ? [] : world.by(targets, "operation", id)))
    .find(({ row }) => isUnderWay(row) && nodes.includes(row.node));
  if (sharing !== undefined) return `operation ${sharing.row.operation} is under way on ${sharing.row.node}`;
  for (const node of nodes) {
    const [job] = world.by(volumeJobs, "view", node);
    if (job !== undefined) return describeJobInTheWay(world, job);
    const arrival = [...world.by(migrations, "view", node), ...world.by(volumeMigrations, "view", node)].find(
      ({ id }) => world.get(operations, id)?.row.ended === null,
    );
    if (arrival !== undefined) return `migration ${arrival.id} comes first`;
    if ((world.get(fences, node)?.row.state ?? "closed") !== "closed") return `${node} has a fence that is not closed`;
  }
  // The members may speak over this bond, and then need the vote that the disruption takes.
  const disruption = nodes.some((node) => world.get(members, node) !== undefined) ? disruptionOf(world) : undefined;
  return disruption === undefined ? null : describeDisruption(disruption);
}
