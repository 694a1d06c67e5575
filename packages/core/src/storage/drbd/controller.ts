/** Runs `reviewDrbd` on the volumes with several copies that a change may concern. */
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import { volumes } from "../volume/state.ts";
import { ReviewDrbd } from "./commands.ts";
import { reviewDrbd } from "./review.ts";

export const drbdController: Controller = {
  name: "drbd",
  reconcile(world, wakeup) {
    if (world.countBy(volumes, "is", "drbd") === 0) return [];
    return reviewEach(world, wakeup, [volumes], (id) => {
      const volume = world.get(volumes, id);
      return volume !== undefined && reviewDrbd(world, volume).length > 0 ? [ReviewDrbd.of(id, {})] : [];
    });
  },
};
