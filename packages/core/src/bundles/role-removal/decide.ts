/** The rules of removing roles from hosts. */
import { AgentLabelled } from "../../cluster/agent/events.ts";
import { agentLifecycle, agents } from "../../cluster/agent/state.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { isMemberNode } from "../../identity/admin/openings.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject, type Rejection } from "../../kernel/command.ts";
import { changedProfile, labelsMax } from "../../kernel/labels.ts";
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { holderOf } from "../../maintenance/operation/state.ts";
import { roleLabel } from "../../metal/role/names.ts";
import { roleOf } from "../node-role/state.ts";
import { RemoveNodeRole, ReportRoleRemoval, ReviewRoleRemovals } from "./commands.ts";
import { reviewRemoval } from "./controller.ts";
import { RoleRemovalOrdered, RoleRemovalReported } from "./events.ts";
import { roleRemovals } from "./state.ts";

export const roleRemovalRules = [
  RemoveNodeRole.decidedBy((world, { id, role }, context) => {
    const agent = world.get(agents, id)?.row;
    if (agent === undefined || agentLifecycle(agent) !== "active")
      return reject("not_found", `there is no node ${id} with an agent`, "see: aether node list");
    const refusal = actorRefusal(world, context) ?? findObstacle(world, id);
    if (refusal !== null) return refusal;
    // The empty label also overrides the role of the node's class. Without it the agent would install the role again.
    const profile = changedProfile(agent.profile, { labels: { [roleLabel]: "" } });
    const isGiven = roleOf(world, id) === role;
    if (isGiven && Object.keys(profile.labels).length > labelsMax)
      return reject("too_many", `node ${id} has no room for the label ${roleLabel}`, "remove one of its labels");
    const ordered = RoleRemovalOrdered.of(id, { role, source: "command", incarnation: agent.incarnation, order: context.at });
    return { events: [ordered, ...(isGiven ? [AgentLabelled.of(id, { profile })] : [])] };
  }),
  ReviewRoleRemovals.decidedBy((world, { nodes }, { at }) => ({
    events: [...new Set(nodes)].flatMap((node) => reviewRemoval(world, node, at)),
  })),
  ReportRoleRemoval.decidedBy((world, { id, stamp, state: { order, ...report } }, { actor }) => {
    if (actor.name !== id) return reject("forbidden", `agent ${actor.name} may not act for node ${id}`);
    const row = world.get(roleRemovals, id)?.row;
    if (row?.order !== order || !isNewer(stamp, row.stamp ?? undefined) || isSameJson(row.report, report)) return nothing;
    return { events: [RoleRemovalReported.of(id, { report, stamp })] };
  }),
];

function findObstacle(world: World, node: string): Rejection | null {
  const agent = world.get(agents, node)?.row;
  const onHost = "run on its host: sudo aetherd bundle remove";
  if (isMemberNode(world, node)) return reject("conflict", `${node} is a member, whose host only a rollout changes`, onHost);
  if (agent?.observeOnly === true) return reject("conflict", `the agent of ${node} only observes its host`, onHost);
  const operation = holderOf(world, node);
  if (operation === undefined) return null;
  return reject(
    "conflict",
    `the operation ${operation} holds ${node}`,
    `wait for its end; see: aether operation show ${operation}`,
  );
}
