/** The alerts for a rollout that cannot start, and for nodes that differ from their host deployment. */

import type { Condition } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { advance, isCovered } from "./decide.ts";
import { hasDrifted, isCurrent, showRollout } from "./show.ts";
import { nodeSystems, reportsMs, type RolloutRow } from "./state.ts";

const cost = (world: World, name: string): number => 1 + world.countBy(nodeSystems, "deployment", name) / 10;

/** A rollout that has started and then failed at a node raises `operation-stopped` instead. */
export const rolloutBlocked: Condition<RolloutRow> = {
  name: "rollout-blocked",
  about: "a host deployment was applied, and its rollout cannot start",
  severity: "warning",
  forMs: 60_000,
  recheckMs: 10_000,
  cost,
  dueTimes: ({ state, since }) => (state === "requested" ? [since + reportsMs] : []),
  check(row, name, world, now) {
    if (row.state !== "requested" || !isCovered(world, name)) return null;
    const due = advance(world, name, now, "00000000");
    const next = { when: "to see why", command: `aether rollout status ${name}` };
    return "rejected" in due ? { summary: `the rollout of ${name} cannot start: ${due.message}`, next } : "unknown";
  },
};

export const systemDrift: Condition<RolloutRow> = {
  name: "system-drift",
  about: "no rollout is under way, and nodes of a host deployment run another system or have local changes",
  severity: "warning",
  forMs: 600_000,
  cost,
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
