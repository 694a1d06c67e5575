/** The maintenance module of a member: it creates and replaces cloud machines, and restarts the member when an operation orders that. */
import type { AgentService } from "../cluster/agent-sessions/service.ts";
import type { LeaderDutiesOptions } from "../cluster/controllers/leader-duties.ts";
import { readSecretText } from "../workloads/secrets/read-text.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";
import { defineModule } from "../cluster/module-contract.ts";
import { upgradeParts, type ClusterServices } from "../cluster/module.ts";
import { watchSteadiness } from "../cluster/runner/outage.ts";
import { hostCheckHandlers } from "./host-check/handlers.ts";
import { cloudInstanceController, type CloudPort, type CloudInstanceControllerParts } from "./provisioning/controller.ts";
import { restartController } from "./restart/controller.ts";
import { programFolders } from "./provisioning/program-archive.ts";
import { createProgramServer } from "./provisioning/program-server.ts";
import { nodeScalingController } from "./provisioning/scaling-controller.ts";
import type { AuctionPorts } from "../workloads/scheduler/controller.ts";

/** How long a member that is to restart waits for the status of its peers. */
const peersMs = 2_000;

export const maintenanceModule = defineModule({
  start: (services: ClusterServices & { readonly agents: AgentService; readonly secrets: MemberSecrets }) => {
    const { configuration, settings, dialAt, tls } = services.daemon;
    const readSecret = (secret: string) => readSecretText((references) => services.secrets.forAgent(references), secret);
    const cloud: CloudPort = {
      // The providers are loaded only by a leader in a cloud.
      connect: async (request) =>
        (await import("./provisioning/connect.ts")).connectCloud({ ...request, configuration, settings, dialAt, readSecret }),
      onChange: (changed) => {
        const stops = [settings.onChange(changed), tls.onSwitch(changed)];
        return () => stops.forEach((stop) => stop());
      },
    };
    const restarts = restartController(upgradeParts(services, peersMs), () => settings.wantsRestart);
    const folders = () => programFolders(services.daemon.releases.folder);
    const serveProgram = createProgramServer({ store: services.store, log: services.log, folders });
    return { gives: { cloud }, controllers: [restarts], agentEndpoints: { serveProgram } };
  },
  controllers: (p: CloudInstanceControllerParts & Pick<LeaderDutiesOptions, "member" | "now"> & AuctionPorts) => [
    cloudInstanceController({ ...p, steadyMs: watchSteadiness(p.member.store, p.now) }),
    nodeScalingController(p),
  ],
  handlers: (serve) => serve(hostCheckHandlers, (s) => ({ ...s.operations, agents: s.agents })),
});
