/** What a running member keeps beside its log: backups and artifacts. */
import { registry } from "@aether/core/internal/registry";
import type { EventStore } from "@aether/store/internal/types";
import { ArtifactService } from "../workloads/artifacts/service.ts";
import { makePeerRepositories } from "../cluster/backup/peer-repository.ts";
import { makeChangingBackups, type ChangingBackups } from "../cluster/backup/changing-service.ts";
import { moveRepository } from "../cluster/backup/move-repository.ts";
import { repositoryFolder, openBackups, remoteOf } from "../cluster/backup/service.ts";
import { clientTls } from "../base/pki/tls.ts";
import { type Gateway } from "../cluster/gateway/gateway.ts";
import type { Aetherd } from "./aetherd-process.ts";

export function backupsOf(d: Aetherd, store: EventStore, gateway: Gateway): ChangingBackups {
  const { cluster, node, dataDir } = d.configuration;
  const place = () => ({ settings: d.settings.settings.backup, dataDir, node: node.name });
  const start = () =>
    openBackups({
      ...place(),
      cluster,
      token: d.settings.token,
      store,
      gateway,
      peers: makePeerRepositories(clientTls(d.tls, { clusterId: cluster.id }), d.dialAt),
      log: d.log,
    });
  return makeChangingBackups(start, async (old) => {
    const to = repositoryFolder(place());
    await moveRepository(old, to).then(
      (moved) => moved && d.log.info("backup-moved", { from: old, to }),
      (error: Error) => d.log.error("backup-move-failed", { from: old, to, message: error.message }),
    );
  });
}

export function artifactsOf(d: Aetherd, store: EventStore, gateway: Gateway, backups: ChangingBackups): ArtifactService {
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
    backups: () => {
      const { settings, home } = backups.current;
      return { dir: home.dir, remote: settings.remote === null ? null : remoteOf({ settings, token: d.settings.token }) };
    },
  });
}
