/** Serves installers in a daemon. */
import { randomBytes } from "node:crypto";
import { sendArtifact } from "../../workloads/artifacts/serve.ts";
import type { ArtifactService } from "../../workloads/artifacts/service.ts";
import type { MemberSecrets } from "../../workloads/secrets/service.ts";
import type { SessionPorts } from "../../cluster/agent-sessions/ports.ts";
import { InstallHandler } from "./install-handler.ts";
import { serveInstalls, type ServeInstall } from "./serve.ts";

export function startInstalls(
  ports: SessionPorts,
  artifacts: ArtifactService,
  secrets: MemberSecrets,
): { readonly serve: ServeInstall; stop(): void } {
  const handler = new InstallHandler({
    ...ports,
    drawNonce: () => randomBytes(16).toString("hex"),
    readSecret: async (path) => (await secrets.forAgent([{ path }]))?.[0],
  });
  const serve = serveInstalls(handler, ports, (digest, request, response) => sendArtifact(artifacts, digest, request, response));
  return { serve, stop: () => handler.stop() };
}
