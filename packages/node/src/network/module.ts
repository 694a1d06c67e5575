/** The private network on a member. */
import { defineModule } from "../cluster/module-contract.ts";
import { networkController } from "./controller.ts";
import { holdController, type HoldPorts } from "./hold-controller.ts";

export const networkModule = defineModule({
  controllers: (p: HoldPorts) => [networkController, holdController(p)],
});
