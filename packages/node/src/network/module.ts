/** The private network on a member. */
import { defineModule } from "../cluster/module-contract.ts";
import { networkController } from "./controller.ts";
import { networkHandlers, type NetworkParts } from "./handlers.ts";
import { holdController, type HoldPorts } from "./hold-controller.ts";

export const networkModule = defineModule<NetworkParts, unknown, HoldPorts>({
  handlers: (serve) => serve(networkHandlers, (services) => services),
  controllers: (p) => [networkController, holdController(p)],
});
