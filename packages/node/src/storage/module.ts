/** Volumes' replicas, snapshots, backups and migrations on a member. */
import { defineModule } from "../cluster/module-contract.ts";
import type { AgentService } from "../cluster/agent-sessions/service.ts";
import type { OperationDeps } from "../cluster/gateway/operations.ts";
import { attachmentController } from "./attachments/controller.ts";
import { volumeJobController } from "./jobs/controller.ts";
import { volumeBackupHandlers } from "./jobs/handlers.ts";
import { volumeTargetController } from "./migration/auctions.ts";
import { passwordHandlers } from "./password-handlers.ts";
import { replicationController } from "./replication/controller.ts";
import { relayCopy } from "./replication/relay.ts";
import { StreamService } from "../workloads/exec/service.ts";
import type { AuctionPorts } from "../workloads/scheduler/controller.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";
import { diskMoveController } from "./migration/disk-moves.ts";

interface Needs extends AuctionPorts {
  readonly access: StreamService;
  readonly agents: AgentService;
  readonly operations: OperationDeps;
  readonly secrets: MemberSecrets;
}

export const storageModule = defineModule({
  start: ({ timers, askAgents, access }: Needs) => ({
    controllers: [
      replicationController({
        timers,
        askAgents,
        copyVolume: (request, signal) => relayCopy((name) => access.find(name), request, signal),
      }),
    ],
  }),
  controllers: (p: AuctionPorts) => [
    volumeJobController(p),
    attachmentController(p),
    volumeTargetController(p),
    diskMoveController(p),
  ],
  handlers: (serve) =>
    serve([...volumeBackupHandlers, ...passwordHandlers], (s) => ({ ...s.operations, secrets: s.secrets, agents: s.agents })),
});
