/** Ejects the image that a machine was booted from, once the machine is active: it holds a join token. */
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import { machines } from "../machine/state.ts";
import { RequestBoot } from "../../fencing/power/commands.ts";
import { validateOrder } from "../../fencing/power/decide.ts";
import { powers } from "../../fencing/power/state.ts";
import { findPowerTarget } from "./target.ts";

export const virtualMediaController: Controller = {
  name: "virtual-media",
  reconcile: (world, wakeup) => {
    if (world.count(powers) === 0) return [];
    return reviewEach(world, wakeup, [machines], (id) => {
      const machine = world.get(machines, id);
      const target = machine?.row.phase === "active" ? findPowerTarget(world, machine) : null;
      if (machine === undefined || target === null) return [];
      const [newest] = [id, target]
        .flatMap((name) => world.get(powers, name)?.row ?? [])
        .toSorted((a, b) => b.requested.index - a.requested.index);
      const isInserted = newest?.state === "done" && newest.boot?.from === "image" && newest.since < machine.row.since;
      return isInserted && validateOrder(world, target, "on") === null
        ? [RequestBoot.of(target, { boot: { from: "eject" } })]
        : [];
    });
  },
};
