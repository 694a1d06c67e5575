/** The alerts for a rollout that cannot start, and for nodes that differ from their host deployment. */

import type { Condition } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { advance, isCovered } from "./decide.ts";
import { hasDrifted, isCurrent, showRollout } from "./show.ts";
import { nodeSystems, pins, type RolloutRow } from "./state.ts";

const cost = (world: World, name: string): number => 1 + world.countBy(nodeSystems, "deployment", name) / 10;
const ofDeployment = { [hostDeployments.name]: (_world: World, name: string) => [name] };
const ofNode = (world: World, node: string): readonly string[] => [world.get(nodeSystems, node)?.row.deployment ?? []].flat();

/** A rollout that has started and then failed at a node raises `operation-stopped` instead. */
export const rolloutBlocked: Condition<RolloutRow> = {
  name: "rollout-blocked",
  about: "a host deployment was applied, and its rollout cannot start",
  severity: "warning",
  forMs: 60_000,
  recheckMs: 10_000,
  cost,
  // Needs no wake-up for any other table: the check gives a finding or "unknown" for as long as the rollout waits, so `recheckMs` repeats
  // it.
  wokenBy: ofDeployment,
  check(row, name, world, now) {
    if (row.state !== "requested" || !isCovered(world, name)) return null;
    const due = advance(world, name, now, "00000000");
    const next = { when: "to see why", command: `aether rollout status ${name}` };
    // Its row does not change when its wait for the nodes' reports ends, so it is asked again.
    return "rejected" in due ? { summary: `the rollout of ${name} cannot start: ${due.message}`, next } : "unknown";
  },
};

export const systemDrift: Condition<RolloutRow> = {
  name: "system-drift",
  about: "no rollout is under way, and nodes of a host deployment run another system or have local changes",
  severity: "warning",
  forMs: 600_000,
  cost,
  // Needs no wake-up for `advance()`: `showRollout` asks it why a rollout cannot start, which this check does not use.
  // Late for `agent`, `artifact`, `machine`, `role-bundle`: they tell which system the deployment names, and which one a node runs.
  wokenBy: { ...ofDeployment, [nodeSystems.name]: ofNode, [pins.name]: ofNode },
  check(row, name, world, now) {
    const deployment = world.get(hostDeployments, name)?.row;
    if (deployment === undefined || row.state === "rolling" || row.state === "requested") return null;
    const { nodes, system } = showRollout(world, name, deployment, now);
    const other = nodes.find((node) => !isCurrent(node));
    const changed = nodes.find(hasDrifted);
    const next = { when: "to see the nodes, and what differs", command: `aether rollout status ${name}` };
    if (other !== undefined) return { summary: `not all nodes of ${name} run ${system.label}, for example ${other.node}`, next };
    return changed === undefined ? null : { summary: `nodes of ${name} have local changes, for example ${changed.node}`, next };
  },
};
