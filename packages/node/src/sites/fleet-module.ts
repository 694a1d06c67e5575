/** Profiles and the fleet view on a member. A module of its own, because it has an endpoint on the port for agents. */
import { defineModule } from "../cluster/module-contract.ts";
import type { ClusterServices } from "../cluster/module.ts";
import type { AuctionPorts } from "../workloads/scheduler/controller.ts";
import { profileHandlers } from "./profile/handlers.ts";

export const fleetModule = defineModule<ClusterServices & Pick<AuctionPorts, "askAgents">, object, object>({
  handlers: (serve) => serve(profileHandlers, (s) => ({ ...s.operations, askAgents: s.askAgents })),
});
