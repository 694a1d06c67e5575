/** The metal module of a member: it serves the installers of bare machines, on the port for agents. */
import { defineModule } from "../cluster/module-contract.ts";
import { startInstalls } from "./installs/service.ts";
import { ArtifactService } from "../workloads/artifacts/service.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";

export const metalModule = defineModule({
  start: ({ artifacts, secrets }: { readonly artifacts: ArtifactService; readonly secrets: MemberSecrets }) => ({
    agentEndpoints: { installs: (ports) => startInstalls(ports, artifacts, secrets) },
  }),
});
