/**
 * The cluster's own part of a member: forwarding to the leader, the exchange of peer statuses, backups, and the port for agents.
 * A module's `start` gets the services of earlier modules, and `gives` its own. At the daemon's end, `interrupt` is called before the
 * controllers stop, and `stop` after them. See docs/internals/controllers.md, "Modules".
 */
import { asError } from "@aether/core/internal/kernel/text/error-text";
import { randomUUID } from "node:crypto";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { backupBucketOf } from "@aether/core/internal/cluster/backup-job/remote";
import type { BackupBucket } from "@aether/core/internal/config/backup-bucket";
import type { BucketKeys } from "@aether/store/internal/git/sealed-bucket";
import { registry } from "@aether/core/internal/registry";
import type { EventStore } from "@aether/store/internal/types";
import { signerOf } from "../base/pki/signing.ts";
import { clientTls } from "../base/pki/tls.ts";
import { AgentService } from "./agent-sessions/service.ts";
import { makeChangingBackups, type ChangingBackups } from "./backup/changing-service.ts";
import { moveRepository } from "./backup/move-repository.ts";
import type { BackupDeps } from "./backup/operations.ts";
import { backupControllers, type BackupPort } from "./backup/passes.ts";
import { makePeerRepositories } from "./backup/peer-repository.ts";
import { openBackups, repositoryFolder } from "./backup/service.ts";
import { leaderControllers, type LeaderDutiesOptions } from "./controllers/leader-duties.ts";
import { refusalController, type RefusalControllerParts } from "./controllers/refusal-recorder.ts";
import { followAddresses, followConfiguration, followMemberRoles, followPeers } from "./following.ts";
import { makeGateway, type Gateway } from "./gateway/gateway.ts";
import { makeLeaderLink } from "./gateway/leader-link.ts";
import type { StreamDeps } from "./gateway/stream-session.ts";
import { gatherStatuses, type PeerStatus } from "./member/peer-status.ts";
import { defineModule, type Daemon, type MemberBase } from "./module-contract.ts";
import type { NodeController } from "./runner/controller.ts";
import { agentHandlers } from "./server/agent-handlers.ts";
import { backupHandlers } from "./server/backup-handlers.ts";
import { logHandlers } from "./server/log-handlers.ts";
import { restartAfterAnswer } from "./server/member-handlers.ts";
import { raftHandlers, streamHandlers } from "./server/socket-handlers.ts";
import { tokenHandlers } from "./server/token-handlers.ts";
import { upgradeHandlers, type UpgradeParts } from "./server/upgrade-handlers.ts";
import { returnController } from "./upgrade/own-disruption.ts";

export interface ClusterServices extends MemberBase {
  readonly gateway: Gateway;
  readonly backups: ChangingBackups;
  /** What most handlers need. */
  readonly operations: BackupDeps;
  readonly findArtifactFile: FindArtifactFile;
  /** What the other members said in the newest round of peer statuses. */
  readonly heard: () => readonly PeerStatus[];
  readonly onRound: (listener: (statuses: readonly PeerStatus[]) => void) => void;
}

type FindArtifactFile = UpgradeParts["findArtifactFile"];
type ReadBucketKeys = (bucket: BackupBucket) => Promise<BucketKeys>;

/** What `start` needs of other modules. These are read only in callbacks, so a later module may give them. */
interface Needs extends MemberBase {
  readonly artifacts: { heldAnywhere(): Promise<ReadonlySet<string>>; findFile: FindArtifactFile };
  readonly readBucketKeys: ReadBucketKeys;
}

/** What the controllers need. The daemon and the simulator both give these. */
interface Ports extends LeaderDutiesOptions, RefusalControllerParts {
  readonly gateway: Gateway;
  readonly backups: BackupPort;
}

const peerStatusMs = 2_000;

export const clusterModule = defineModule({
  start: (s: Needs) => {
    const { daemon: d, member, store, node, cluster } = s;
    const link = makeLeaderLink({ tls: clientTls(d.tls, { clusterId: cluster.id }), addressOf: s.addressOf });
    const gateway = makeGateway({ store, link, now: () => performance.now(), random: Math.random });
    let heard: readonly PeerStatus[] = [];
    const listeners: Parameters<ClusterServices["onRound"]>[0][] = [(statuses) => (heard = statuses)];
    member.transport.respond(apiPaths.peers.status, s.ownStatus);
    const stopRounds = followPeers(d, member, (statuses) => listeners.forEach((listener) => listener(statuses)));
    const backups = createBackupService(d, store, gateway, (bucket) => s.readBucketKeys(bucket));
    const followed = [
      followConfiguration(d, store, backups),
      followAddresses(d, member, gateway),
      followMemberRoles(d, store, gateway),
    ];
    const operations: BackupDeps = {
      node,
      store,
      gateway,
      registry,
      cluster,
      clock: d.clock.now,
      heldArtifacts: () => s.artifacts.heldAnywhere(),
      get backups() {
        return backups.current;
      },
    };
    const streams: StreamDeps = {
      node,
      store,
      gateway,
      registry,
      leader: s.leader,
      checkAccess: (actor) => d.revocations.refusalOfActor(actor),
      onDenied: (what, caller) => s.onRefused(what, `${caller.role}:${caller.name}`, ""),
      onFailed: (command, error) => s.log.error("command-failed", { command, why: asError(error).stack ?? "" }),
    };
    return {
      gives: {
        gateway,
        backups,
        operations,
        findArtifactFile: (digest: string) => s.artifacts.findFile(digest),
        streams,
        heard: () => heard,
        onRound: (listener: (typeof listeners)[number]) => void listeners.push(listener),
        heardAgoMs: (id: number) => member.transport.heardAgoMs(id),
        own: () => d.releases.notes(),
        signer: signerOf(d.tls),
        refusals: d.refusals,
        drawId: randomUUID,
      },
      interrupt: () => followed.forEach((unfollow) => unfollow()),
      stop: async () => {
        await backups.stop();
        stopRounds();
        link.close();
      },
    };
  },
  controllers: (p: Ports) => [
    ...leaderControllers(p),
    ...backupControllers(p.backups),
    refusalController(p),
    returnController(p),
  ],
  handlers: (serve) => {
    serve(logHandlers(), (s) => ({ ...s.operations, signer: signerOf(s.daemon.tls) }));
    serve(backupHandlers(), (s) => s.operations);
    serve(upgradeHandlers, (s) => upgradeParts(s, peerStatusMs));
    serve(streamHandlers(), (s) => s.streams);
    serve(tokenHandlers, (s) => s);
    serve(raftHandlers, (s) => s.member.transport);
  },
});

/** A module of its own, because it starts after those that have endpoints for agents. */
export const agentPortModule = defineModule({
  start: (s: ClusterServices) => {
    const { daemon, member, store, gateway, node, cluster, log, timers, addressOf, onRefused } = s;
    const { tls, clock, configuration } = daemon;
    const shared = { registry, store, gateway, node, log, timers, addressOf, onRefused, tls, clock };
    // A later module with endpoints then fails at its start, instead of never being served.
    Object.freeze(s.agentEndpoints);
    const agents = new AgentService({
      ...shared,
      ...s.agentEndpoints,
      clusterId: cluster.id,
      member: member.member,
      transport: member.transport,
      listen: configuration.listen,
    });
    return { gives: { agents, liveness: agents.liveness }, interrupt: () => agents.stop() };
  },
  controllers: (p: { readonly liveness: NodeController }) => [p.liveness],
  handlers: (serve) => serve(agentHandlers, (s) => s),
});

/** `askMs`: how long the other members may take to tell their status. */
export const upgradeParts = (
  {
    daemon: d,
    operations,
    ownStatus: own,
    findArtifactFile,
  }: Pick<ClusterServices, "daemon" | "operations" | "ownStatus" | "findArtifactFile">,
  askMs: number,
): UpgradeParts => ({
  ...operations,
  releases: d.releases,
  findArtifactFile,
  restart: (why) => restartAfterAnswer(d, why),
  statuses: async () => [
    own(),
    ...(await gatherStatuses(d.http, operations.cluster.id, d.book.others(operations.store.world, []), askMs)),
  ],
});

/** A backup service that can be restarted with new settings. If they name another folder, the repository is moved there. */
function createBackupService(d: Daemon, store: EventStore, gateway: Gateway, readBucketKeys: ReadBucketKeys): ChangingBackups {
  const { cluster, node, dataDir } = d.configuration;
  const place = () => ({ settings: d.settings.settings.backup, dataDir, node: node.name });
  const inBucket = () => {
    // A drill's cluster has the real one's name, secret and bucket, and must not write there.
    const bucket = d.configuration.drill === undefined ? backupBucketOf(store.world) : null;
    return bucket && { settings: { ...place().settings, remote: bucket.url }, bucketKeys: () => readBucketKeys(bucket) };
  };
  const start = () =>
    openBackups({
      ...place(),
      ...inBucket(),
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
