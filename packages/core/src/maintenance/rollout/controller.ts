/**
 * Assigns nodes to host deployments, and starts the rollouts that a person has requested. It reads a deployment's nodes only if a rollout
 * may start.
 */
import { nodeRoles } from "../../bundles/node-role/state.ts";
import { roleRemovals } from "../../bundles/role-removal/state.ts";
import { agents } from "../../cluster/agent/state.ts";
import { clusters, supports } from "../../cluster/cluster/state.ts";
import { changedIds, type Controller, type Wakeup } from "../../kernel/controller.ts";
import type { World } from "../../kernel/world.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { pools } from "../../workloads/pool/state.ts";
import { operations } from "../operation/state.ts";
import { reboots } from "../reboot/state.ts";
import { findUnassigned } from "./assignment.ts";
import { AdvanceRollout, assignedAtOnce, AssignNodeSystems } from "./commands.ts";
import { advance } from "./decide.ts";
import { resolveSystem } from "./desired-system.ts";
import { isOwed } from "./plan.ts";
import { nodeSystems, pins, rollouts } from "./state.ts";

const ofNodes = [agents, nodeSystems, pins, nodeRoles, roleRemovals];
const ofSelection = [hostDeployments, pools, clusters];
/** The end of a rollout, operation or reboot may free the nodes that a rollout waits for. */
const ofWork = [rollouts, operations, reboots];

export const rolloutController: Controller = {
  name: "rollouts",
  // Late for `start()`: a rollout whose start was refused is not tried again when the cause ends, unless that was other work.
  // Late for `artifact`, `class`, `machine`, `node-reboot`, `operation-target`, `role-bundle`, `site-profile`: they tell which system a
  // node runs and is owed, whether other work holds the node, and the terms and the outcome of a rollout.
  watches: [...ofNodes, ...ofSelection, ...ofWork].map(({ name }) => name),
  reconcile(world, wakeup, now) {
    if (!supports(world, "rollouts")) return [];
    const changedIn = (tables: readonly { readonly name: string }[]) => tables.flatMap(({ name }) => changedIds(wakeup, name));
    const nodes = changedIn(ofNodes);
    const isAll = wakeup.sweep || changedIn(ofSelection).length > 0;
    const unassigned = findUnassigned(world, isAll ? undefined : nodes);
    const batches = Array.from({ length: Math.ceil(unassigned.length / assignedAtOnce) }, (_, at) =>
      AssignNodeSystems.of("all", { nodes: unassigned.slice(at * assignedAtOnce, (at + 1) * assignedAtOnce) }),
    );
    const names =
      isAll || changedIn(ofWork).length > 0 ? Array.from(world.all(rollouts), ({ id }) => id) : touchedBy(world, wakeup, nodes);
    const due = [...new Set(names)].toSorted().filter((name) => {
      const events = advance(world, name, now, "00000000");
      return !("rejected" in events) && events.length > 0;
    });
    return [...batches, ...due.map((name) => AdvanceRollout.of(name, {}))];
  },
};

/** The deployments whose request is due or waits for these nodes, or that owe one of them its system. */
function touchedBy(world: World, { due, changed }: Wakeup, nodes: readonly string[]): readonly string[] {
  const ofNode = (node: string): readonly string[] => {
    const stored = world.get(nodeSystems, node);
    const name = stored?.row.deployment ?? "";
    const state = world.get(rollouts, name)?.row.state;
    const deployment = world.get(hostDeployments, name)?.row;
    if (stored === undefined || deployment === undefined) return [];
    const isTouched =
      (state === "requested" && changed.has(`${nodeSystems.name}/${node}`)) ||
      (state === "following" && isOwed(world, stored, deployment, resolveSystem(world, deployment.system)));
    return isTouched ? [name] : [];
  };
  return [...due.flatMap(({ noun, id }) => (noun === rollouts.name ? id : [])), ...nodes.flatMap(ofNode)];
}
