/** Keeps a `node-role` row for each node that has a role, and chooses the bundle that a bare host installs. */
import { agents } from "../../cluster/agent/state.ts";
import { isMemberNode } from "../../identity/admin/openings.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Profile } from "../../kernel/labels.ts";
import type { World } from "../../kernel/world.ts";
import { deploymentChooser, deploymentChooserByProfile } from "../../maintenance/rollout/desired-system.ts";
import { rollouts } from "../../maintenance/rollout/state.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { versionsOf } from "../catalogue/state.ts";
import { roleLabel } from "../../metal/role/names.ts";
import { assignedAtOnce, AssignNodeRoles } from "./commands.ts";
import { NodeRoleAssigned, NodeRoleReleased } from "./events.ts";
import { nodeRoles, roleOf } from "./state.ts";

export const nodeRoleController: Controller = {
  name: "node-roles",
  reconcile(world, wakeup) {
    const due = reviewEach(world, wakeup, [agents, nodeRoles], (node) => assignRoles(world, [node]).map(({ id }) => id));
    return Array.from({ length: Math.ceil(due.length / assignedAtOnce) }, (_, at) =>
      AssignNodeRoles.of("all", { nodes: due.slice(at * assignedAtOnce, (at + 1) * assignedAtOnce) }),
    );
  },
};

export function assignRoles(world: World, nodes: readonly string[]): readonly DomainEvent[] {
  // Made for the first node that has a role: most clusters have none.
  let choose: ReturnType<typeof deploymentChooser> | undefined;
  return [...new Set(nodes)].flatMap((node): readonly DomainEvent[] => {
    const row = world.get(nodeRoles, node)?.row;
    const role = roleOf(world, node);
    if (role === undefined) return row === undefined ? [] : [NodeRoleReleased.of(node, {})];
    const incarnation = world.get(agents, node)?.row.incarnation ?? 0;
    const isSame = row?.incarnation === incarnation && row.role === role;
    // From its first installation on, only a rollout changes a node.
    if (isSame && row.report?.installed) return [];
    choose ??= deploymentChooser(world);
    // Members would all change at once, with no regard for the quorum.
    const bundle = isMemberNode(world, node) ? null : chooseBundle(world, role, choose(node) ?? "");
    return isSame && row.bundle === bundle ? [] : [NodeRoleAssigned.of(node, { role, bundle, incarnation })];
  });
}

/** The bundle that a host with this profile would be offered once it has the role. */
export function chooseBundleFor(world: World, role: string, profile: Profile): string | null {
  const deployment = deploymentChooserByProfile(world)({ ...profile, labels: { ...profile.labels, [roleLabel]: role } });
  return chooseBundle(world, role, deployment ?? "");
}

/**
 * The highest sequence, unless the node's host deployment brings this role. Then it is what that has last rolled out to the end, so that
 * a new node gets no version that is still on trial, or has failed it.
 */
function chooseBundle(world: World, role: string, deployment: string): string | null {
  const ids = versionsOf(world, role).map(({ id }) => id);
  const system = world.get(hostDeployments, deployment)?.row.system;
  if (system?.driver !== "bundle" || system.role !== role) return ids[0] ?? null;
  const { state, history = [] } = world.get(rollouts, deployment)?.row ?? {};
  const left = new Set(history.flatMap((one) => (one.direction === "back" ? one.system : [])));
  const proven = history.flatMap((one) => (one.end === "completed" && !left.has(one.system) ? one.system : []));
  // Nodes that pulled their bundle have proven it without a rollout.
  const pulled = ids.filter((id) => id !== system.digest && !left.has(id) && world.countBy(nodeRoles, "installed", id) > 0);
  const candidates = state === "following" ? [system.digest] : [...proven, ...pulled, system.digest];
  return candidates.find((id) => ids.includes(id)) ?? null;
}
