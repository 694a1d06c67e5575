/** Releases, names, certificates and autoscaling on a member. */
import { AgentService } from "../cluster/agent-sessions/service.ts";
import { defineModule } from "../cluster/module-contract.ts";
import type { ClusterServices } from "../cluster/module.ts";
import { certificateIssuer } from "./certificates/controller.ts";
import { certificateInspector } from "./certificates/inspector.ts";
import { secretCopier } from "./deployments/secret-copier.ts";
import { secretGenerator } from "./deployments/secret-generator.ts";
import { valueSealer } from "./deployments/value-sealer.ts";
import { deploymentHandlers } from "./deployments/handlers.ts";
import { canaryAnalysisController } from "./deployments/canary-analysis-controller.ts";
import { serviceController } from "./deployments/service-controller.ts";
import { addressController } from "./dns/address-controller.ts";
import { endpointController } from "./dns/endpoint-controller.ts";
import { feedController } from "./dns/feed-controller.ts";
import { scalingHandlers } from "./scaling/handlers.ts";
import { ScalingService } from "./scaling/service.ts";
import { ArtifactService } from "../workloads/artifacts/service.ts";
import type { AuctionPorts } from "../workloads/scheduler/controller.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";

interface Needs extends ClusterServices, Pick<AuctionPorts, "askAgents"> {
  readonly agents: AgentService;
  readonly artifacts: ArtifactService;
  readonly secrets: MemberSecrets;
}

export const deliveryModule = defineModule({
  start: ({ daemon, gateway, timers, log, agents, askAgents, artifacts, secrets }: Needs) => {
    const scaling = new ScalingService(artifacts, (question) => agents.ask(question));
    return {
      gives: { scaling },
      controllers: [
        addressController,
        endpointController({ askAgents, timers, log }),
        feedController({ gateway, timers, secrets }),
        certificateIssuer({
          askAgents,
          keyring: secrets.keyring,
          authority: () => daemon.tls.authority(),
          readZoneKey: (reference) => secrets.lookUp(reference, "zone"),
        }),
        certificateInspector({ readSecrets: (references) => secrets.forAgent(references) }),
        secretGenerator(secrets.keyring),
        secretCopier(secrets.keyring),
        valueSealer(secrets.keyring),
        ...scaling.controllers,
      ],
      interrupt: () => scaling.stop(),
    };
  },
  controllers: (p: AuctionPorts) => [serviceController, canaryAnalysisController(p)],
  handlers: (serve) => {
    serve(deploymentHandlers, (s) => ({ ...s.operations, agents: s.agents }));
    serve(scalingHandlers, (s) => s.scaling);
  },
});
