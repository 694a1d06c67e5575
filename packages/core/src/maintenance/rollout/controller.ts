/** Assigns nodes to host deployments, and starts the rollouts that a person has requested. */
import { agents } from "../../cluster/agent/state.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import { findUnassigned } from "./assignment.ts";
import { AdvanceRollout, assignedAtOnce, AssignNodeSystems } from "./commands.ts";
import { advance } from "./decide.ts";
import { nodeSystems, rollouts } from "./state.ts";

export const rolloutController: Controller = {
  name: "rollouts",
  reconcile(world, wakeup, now) {
    const unassigned = reviewEach(world, wakeup, [agents, nodeSystems], (node) => findUnassigned(world, [node]));
    const batches = Array.from({ length: Math.ceil(unassigned.length / assignedAtOnce) }, (_, at) =>
      AssignNodeSystems.of("all", { nodes: unassigned.slice(at * assignedAtOnce, (at + 1) * assignedAtOnce) }),
    );
    const due = reviewEach(world, wakeup, [rollouts], (name) => {
      if (world.get(rollouts, name) === undefined) return [];
      const events = advance(world, name, now, "00000000");
      return !("rejected" in events) && events.length > 0 ? [name] : [];
    });
    return [...batches, ...due.map((name) => AdvanceRollout.of(name, {}))];
  },
};
