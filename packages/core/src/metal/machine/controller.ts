/** Advances the machines that a change or a deadline concerns. An installer's and an operator's commands advance their machine themselves. */
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import { advance } from "./advance.ts";
import { AdvanceMachine } from "./commands.ts";
import { MachineTx } from "./transaction.ts";
import { machines } from "./state.ts";

export const machineController: Controller = {
  name: "machines",
  reconcile: (world, wakeup, now) =>
    reviewEach(world, wakeup, [machines], (id) => {
      if (world.get(machines, id) === undefined) return [];
      const tx = MachineTx.toRead(world, id, now);
      advance(tx);
      return tx.events.length === 0 ? [] : [AdvanceMachine.of(id, {})];
    }),
};
