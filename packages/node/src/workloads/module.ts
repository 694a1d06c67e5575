/** The scheduler, artifacts, secrets and `exec` on a member. */
import type { BackupBucket } from "@aether/core/internal/config/backup-bucket";
import { registry } from "@aether/core/internal/registry";
import type { EventStore } from "@aether/store/internal/types";
import { clientTls } from "../base/pki/tls.ts";
import { AgentService } from "../cluster/agent-sessions/service.ts";
import type { ChangingBackups } from "../cluster/backup/changing-service.ts";
import type { Gateway } from "../cluster/gateway/gateway.ts";
import { defineModule, type Daemon } from "../cluster/module-contract.ts";
import type { ClusterServices } from "../cluster/module.ts";
import { RotationService } from "../identity/rotation/service.ts";
import { artifactControllers } from "./artifacts/controllers.ts";
import { artifactHandlers } from "./artifacts/handlers.ts";
import { logSourcesHandlers } from "./exec/log-sources-handlers.ts";
import { artifactsForAgents } from "./artifacts/serve.ts";
import { ArtifactService } from "./artifacts/service.ts";
import { accessHandlers } from "./exec/handlers.ts";
import { StreamService } from "./exec/service.ts";
import { relayMigrations } from "./migration/relay.ts";
import { imageHandlers } from "./registry/handlers.ts";
import { pinnedImageController } from "./registry/pinned-images.ts";
import { hasImage } from "./registry/resolve.ts";
import { workloadController, type SchedulerPorts } from "./scheduler/controller.ts";
import { migrationAuctionController } from "./scheduler/migration-auctions.ts";
import { auctionHandlers } from "./scheduler/handlers.ts";
import { rebalanceController } from "./scheduler/self-rebalance.ts";
import { usageHandlers } from "./scheduler/usage-handlers.ts";
import { readBucketKeys } from "./secrets/bucket-keys.ts";
import { secretHandlers } from "./secrets/handlers.ts";
import { resealController } from "./secrets/reseal.ts";
import { rotationHandlers } from "./secrets/rotation-handlers.ts";
import { secretsForAgents } from "./secrets/serve.ts";
import type { MemberSecrets } from "./secrets/service.ts";
import { versionCheckController } from "./secrets/version-check.ts";

interface Needs extends ClusterServices {
  readonly agents: AgentService;
  readonly rotation: RotationService;
  readonly secrets: MemberSecrets;
}

export const workloadsModule = defineModule({
  start: (s: Needs) => {
    const { daemon: d, store, gateway, cluster, secrets } = s;
    const artifacts = createArtifactService(d, store, gateway, s.backups);
    const access = new StreamService({
      node: s.node,
      member: s.member.member,
      store,
      gateway,
      tls: clientTls(d.tls, { clusterId: cluster.id }),
      addressOf: s.addressOf,
      dataDir: d.configuration.dataDir,
      summon: async (name, key) => {
        const { tickets, hub, standbys } = s.agents;
        return (await tickets.summon(hub.questions, name, key)) ?? tickets.summon(standbys, name, key);
      },
    });
    s.onRound((statuses) => secrets.loginTurns.heard(statuses));
    const outsideChecks = [
      pinnedImageController({ hasImage: (image, tenant) => hasImage(secrets, image, tenant), now: () => s.timers.now() }),
      versionCheckController({ versionOf: secrets.versionOf, now: () => s.timers.now() }),
    ];
    return {
      gives: { artifacts, access, readBucketKeys: (bucket: BackupBucket) => readBucketKeys(secrets, bucket) },
      controllers: [
        ...artifactControllers(artifacts),
        resealController(secrets.keyring),
        // A drill's cluster has the real credentials for registries and secret stores, and its restore needs neither check.
        ...(d.configuration.drill === undefined ? outsideChecks : []),
      ],
      agentEndpoints: {
        serveArtifact: artifactsForAgents(artifacts, cluster.id),
        serveMigration: relayMigrations({ store, clusterId: cluster.id, reach: (node) => access.find(node) }),
        serveSecrets: secretsForAgents({
          secrets,
          store,
          gateway,
          clusterId: cluster.id,
          clock: d.clock.now,
          known: () => store.applied,
        }),
      },
      interrupt: () => {
        access.stop();
        artifacts.stop();
      },
    };
  },
  controllers: (p: SchedulerPorts) => [workloadController(p), migrationAuctionController(p), rebalanceController(p)],
  handlers: (serve) => {
    serve(artifactHandlers, (s) => s.artifacts);
    serve([...auctionHandlers, ...usageHandlers, ...logSourcesHandlers], (s) => ({ ...s.operations, agents: s.agents }));
    serve([...secretHandlers, ...imageHandlers], (s) => ({ ...s.operations, secrets: s.secrets }));
    serve(rotationHandlers, (s) => ({ ...s.operations, tls: s.daemon.tls, rotation: s.rotation }));
    serve(accessHandlers(), (s) => s.access);
  },
});

export function createArtifactService(d: Daemon, store: EventStore, gateway: Gateway, backups: ChangingBackups): ArtifactService {
  const { cluster, node, dataDir } = d.configuration;
  return new ArtifactService({
    node: node.name,
    dataDir,
    registry,
    store,
    gateway,
    tls: clientTls(d.tls, { clusterId: cluster.id }),
    log: d.log,
    clock: d.clock.now,
    addressOf: (id) => d.dialAddressOf(store, id),
    backups: () => ({ dir: backups.current.home.dir, remote: backups.current.remote }),
  });
}
