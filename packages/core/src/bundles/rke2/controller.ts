import { reviewEach, type Controller } from "../../kernel/controller.ts";
import { nodeRoles } from "../node-role/state.ts";
import { ReconcileRke2Node } from "./commands.ts";
import { reconcileMembership } from "./membership.ts";
import { rke2Clusters, rke2Nodes } from "./state.ts";

export const rke2Controller: Controller = {
  name: "rke2",
  reconcile(world, wakeup) {
    if (world.count(rke2Clusters) + world.count(rke2Nodes) === 0) return [];
    return reviewEach(world, wakeup, [nodeRoles, rke2Nodes], (node) =>
      reconcileMembership(world, node).length > 0 ? [ReconcileRke2Node.of(node, {})] : [],
    );
  },
};
