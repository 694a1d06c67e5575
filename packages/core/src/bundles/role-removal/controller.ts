/**
 * Orders the removals that classes declare, and closes those that no longer hold. A removal ends when its node gets the role again, so
 * that taking the role away a second time removes nothing unless somebody asks again.
 */
import { agentLifecycle, agents } from "../../cluster/agent/state.ts";
import { isMemberNode } from "../../identity/admin/openings.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { holderOf } from "../../maintenance/operation/state.ts";
import { nodeSystems } from "../../maintenance/rollout/state.ts";
import { nodeClasses } from "../../metal/objects/state.ts";
import { roleOf } from "../node-role/state.ts";
import { reviewedAtOnce, ReviewRoleRemovals } from "./commands.ts";
import { RoleRemovalClosed, RoleRemovalOrdered } from "./events.ts";
import { isFinished, roleRemovals } from "./state.ts";

export const roleRemovalController: Controller = {
  name: "role-removals",
  reconcile(world, wakeup, now) {
    const isDeclared = [...world.all(nodeClasses)].some(({ row }) => row.removeRoleBundle !== undefined);
    if (!isDeclared && world.count(roleRemovals) === 0) return [];
    const due = reviewEach(world, wakeup, [agents, roleRemovals], (node) =>
      reviewRemoval(world, node, now).length > 0 ? [node] : [],
    );
    return Array.from({ length: Math.ceil(due.length / reviewedAtOnce) }, (_, at) =>
      ReviewRoleRemovals.of("all", { nodes: due.slice(at * reviewedAtOnce, (at + 1) * reviewedAtOnce) }),
    );
  },
};

export function reviewRemoval(world: World, node: string, now: number): readonly DomainEvent[] {
  const row = world.get(roleRemovals, node)?.row;
  const agent = world.get(agents, node)?.row;
  const close = row === undefined ? [] : [RoleRemovalClosed.of(node, {})];
  if (agent === undefined || agentLifecycle(agent) !== "active") return close;
  const given = roleOf(world, node);
  // Members would all change at once, with no regard for the quorum.
  const isExempt = agent.observeOnly === true || isMemberNode(world, node);
  const declared = isExempt ? undefined : world.get(nodeClasses, agent.profile.class)?.row.removeRoleBundle;
  if (row !== undefined) {
    const isWithdrawn = row.source === "class" && row.role !== declared;
    if (row.incarnation !== agent.incarnation || row.role === given || isWithdrawn) return close;
    if (!isFinished(row) || row.role === declared) return [];
  }
  if (declared === undefined || declared === given) return [];
  // A rollout that holds the node could install the role again, and the way back from a trial needs the bundles that the host keeps.
  if (holderOf(world, node) !== undefined || (world.get(nodeSystems, node)?.row.trialUntil ?? null) !== null) return [];
  return [RoleRemovalOrdered.of(node, { role: declared, source: "class", incarnation: agent.incarnation, order: now })];
}
