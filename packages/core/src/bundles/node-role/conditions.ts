/** The alerts for a node that does not become its role, or no longer is. */
import type { Condition } from "../../kernel/condition.ts";
import { nodeSystems } from "../../maintenance/rollout/state.ts";
import type { NodeRoleRow } from "./state.ts";

const nextFor = (node: string) => ({ when: "to see why", command: `aether bundle status ${node}` });

export const roleMissing: Condition<NodeRoleRow> = {
  name: "role-missing",
  about: "a node has a role, and has not installed its bundle",
  severity: "warning",
  forMs: 300_000,
  check({ role, report }, node) {
    if (report?.state === "installed") return null;
    // A failed node tries again, and that must not end its alert.
    if (report?.state === "installing") return "unknown";
    return { summary: `node ${node} has not installed the role ${role}`, next: nextFor(node) };
  },
};

export const roleDrift: Condition<NodeRoleRow> = {
  name: "role-drift",
  about: "a node differs from the role bundle that it has installed",
  severity: "warning",
  forMs: 600_000,
  check({ role, report }, node, world) {
    // `system-drift` speaks for the nodes of a host deployment.
    const isDeployed = world.get(nodeSystems, node)?.row.report?.driver === "bundle";
    if (isDeployed || (report?.driftCount ?? 0) === 0) return null;
    return { summary: `node ${node} has local changes to its role ${role}`, next: nextFor(node) };
  },
};
