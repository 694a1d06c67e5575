import { agents } from "../../cluster/agent/state.ts";
import { signerPolicies } from "../../identity/signature/state.ts";
import { changedIds, type Controller } from "../../kernel/controller.ts";
import { nodeRoles } from "../node-role/state.ts";
import { ReconcileRke2Node } from "./commands.ts";
import { reconcileMembership } from "./membership.ts";
import { rke2Clusters, rke2Nodes } from "./state.ts";

export const rke2Controller: Controller = {
  name: "rke2",
  // Needs no wake-up for `class`: a change of a node's role also changes its `node-role` row.
  // Late for `node`, `role-bundle`: they tell whether a node is a member's, and whether its installed bundle has RKE2.
  watches: [rke2Clusters.name, rke2Nodes.name, nodeRoles.name, agents.name, signerPolicies.name],
  reconcile(world, wakeup) {
    if (world.count(rke2Clusters) + world.count(rke2Nodes) === 0) return [];
    // A declaration or a server bears on other nodes. Anything else bears on its own node only.
    const bearsOnAll =
      wakeup.sweep ||
      [rke2Clusters, signerPolicies].some(({ name }) => changedIds(wakeup, name).length > 0) ||
      changedIds(wakeup, rke2Nodes.name).some((node) => world.get(rke2Nodes, node)?.row.mode !== "agent");
    const nodes = bearsOnAll
      ? [...world.all(nodeRoles), ...world.all(rke2Nodes)].map(({ id }) => id)
      : [...changedIds(wakeup, nodeRoles.name), ...changedIds(wakeup, agents.name)];
    return [...new Set(nodes)]
      .filter((node) => reconcileMembership(world, node).length > 0)
      .toSorted()
      .map((node) => ReconcileRke2Node.of(node, {}));
  },
};
