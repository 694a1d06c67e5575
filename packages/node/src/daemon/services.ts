/** Everything that runs beside a member while it takes part: the way to the leader, the rounds, and the controllers. */
import { randomUUID } from "node:crypto";
import { registry } from "@aether/core/internal/registry";
import { systemClock } from "@aether/raft/internal/driver/system-clock";
import type { EventStore } from "@aether/store/internal/types";
import { PeerSight } from "../monitoring/alerts/peer-sight.ts";
import { alertControllers } from "../monitoring/alerts/service.ts";
import { artifactControllers } from "../workloads/artifacts/controllers.ts";
import { artifactsForAgents } from "../workloads/artifacts/serve.ts";
import { ArtifactService } from "../workloads/artifacts/service.ts";
import type { BackupDeps } from "../cluster/backup/operations.ts";
import { type ChangingBackups } from "../cluster/backup/changing-service.ts";
import type { PeerTransport } from "../cluster/transport/peer-transport.ts";
import { clientTls } from "../base/pki/tls.ts";
import { certificateIssuer } from "../delivery/certificates/controller.ts";
import { handOver } from "../cluster/controllers/handover.ts";
import { startControllers, type ControllerPorts } from "../controllers.ts";
import type { Runner } from "../cluster/runner/runner.ts";
import { secretsForAgents } from "../workloads/secrets/serve.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";
import { makeSwitches } from "../fencing/fence/switches.ts";
import { sign } from "../base/pki/signing.ts";
import type { RunningMember } from "../cluster/member/member.ts";
import { type PeerStatus } from "../cluster/member/peer-status.ts";
import { makeGateway, type Gateway } from "../cluster/gateway/gateway.ts";
import { makeLeaderLink } from "../cluster/gateway/leader-link.ts";
import type { StreamDeps } from "../cluster/gateway/stream-session.ts";
import { addressController } from "../delivery/dns/address-controller.ts";
import { endpointController } from "../delivery/dns/endpoint-controller.ts";
import { memberMetrics } from "../monitoring/metrics/member-metrics.ts";
import { MetricsService } from "../monitoring/metrics/service.ts";
import { startInstalls } from "../metal/installs/service.ts";
import { LoginService } from "../identity/login/service.ts";
import { feedController } from "../delivery/dns/feed-controller.ts";
import { agentMoves } from "../identity/rotation/agent-moves.ts";
import { RotationService } from "../identity/rotation/service.ts";
import { ScalingService } from "../delivery/scaling/service.ts";
import { AgentService } from "../cluster/agent-sessions/service.ts";
import { relayCopy } from "../storage/replication/relay.ts";
import { StreamService } from "../workloads/exec/service.ts";
import type { Aetherd } from "./aetherd-process.ts";
import { leaderOf, ownStatus } from "./own-status.ts";
import { artifactsOf, backupsOf } from "./stores.ts";
import { followAddresses, followConfiguration, followMemberRoles, roundsOf } from "./following.ts";
import { startWatching, type Watching } from "./watching.ts";

export interface Services {
  readonly member: RunningMember<PeerTransport>;
  readonly artifacts: ArtifactService;
  readonly operations: BackupDeps;
  readonly access: StreamService;
  readonly streams: StreamDeps;
  readonly agents: AgentService;
  readonly scaling: ScalingService;
  readonly metrics: MetricsService;
  readonly sight: PeerSight;
  readonly watching: Watching;
  readonly secrets: MemberSecrets;
  readonly rotation: RotationService;
  readonly openSwitch: ControllerPorts["openSwitch"];
  /** Ends everything; first hands over leadership when asked to, within a limit. */
  stop(handingOver: boolean): Promise<void>;
}

const handOverMs = 2_000;

export function startServices(d: Aetherd, member: RunningMember<PeerTransport>): Services {
  const { store } = member;
  const tls = clientTls(d.tls, { clusterId: d.configuration.cluster.id });
  const link = makeLeaderLink({ tls, addressOf: (id) => d.dialAddressOf(store, id) });
  const gateway = makeGateway({ store, link, now: () => performance.now(), random: Math.random });
  let heard: readonly PeerStatus[] = [];
  const sight = new PeerSight(d.configuration.node.name, store);
  const switches = switchesOf(d, store);
  const stopRounds = roundsOf(d, member, (statuses) => {
    sight.heard([ownStatus(d), ...(heard = statuses)]);
    switches.secrets.loginTurns.heard(statuses);
  });
  const backups = backupsOf(d, store, gateway);
  const artifacts = artifactsOf(d, store, gateway, backups);
  const rotation = rotationOf(d, member, gateway);
  const agents = agentsOf(d, member, gateway, rotation, artifacts, switches.secrets);
  const watching = startWatching(d, member, gateway, agents.hub, sight);
  const access = accessOf(d, member, gateway, agents);
  const scaling = new ScalingService(artifacts, (question) => agents.ask(question));
  const metrics = new MetricsService({ ...d.configuration, ...switches, log: d.log, read: () => memberMetrics(d) });
  const controllers = controllersOf(d, member, {
    ...switches,
    gateway,
    backups,
    liveness: agents.liveness,
    askAgents: metrics.bidding.measured((question) => agents.ask(question)),
    otlp: metrics.controller,
    copyVolume: (request, signal) => relayCopy((name) => access.find(name), request, signal),
    artifacts: artifactControllers(artifacts),
    scaling: scaling.controllers,
    alerts: alertControllers({ ...d.configuration, ...switches, gateway, sight, agents, samples: watching.telemetry.feed }),
    heard: () => heard,
  });
  const followed = [
    followConfiguration(d, store, backups),
    followAddresses(d, member, gateway),
    followMemberRoles(d, store, gateway),
  ];
  const stop = stopperOf(d, member, async () => {
    for (const service of [agents, rotation, access, artifacts, scaling]) service.stop();
    for (const unfollow of followed) unfollow();
    await controllers.stop();
    await watching.stop();
    await backups.stop();
    stopRounds();
    link.close();
  });
  return {
    member,
    artifacts,
    agents,
    scaling,
    metrics,
    sight,
    watching,
    ...switches,
    rotation,
    operations: operationsOf(d, store, gateway, artifacts, backups),
    access,
    streams: streamsOf(d, store, gateway),
    stop,
  };
}

/** Leadership goes first and the member last, with the services between them. Only the first call counts. */
function stopperOf(d: Aetherd, member: RunningMember<PeerTransport>, stopServices: () => Promise<void>): Services["stop"] {
  let stopped: Promise<void> | null = null;
  const stop = async (handingOver: boolean): Promise<void> => {
    const handed = handingOver ? await handOver(member.driver, handOverMs) : "nothingToDo";
    if (handed !== "nothingToDo") d.log.info("handed-over", "to" in handed ? { to: handed.to } : { failed: handed.failed });
    await stopServices();
    await member.stop();
  };
  return (handingOver) => (stopped ??= stop(handingOver));
}

const operationsOf = (
  d: Aetherd,
  store: EventStore,
  gateway: Gateway,
  artifacts: ArtifactService,
  backups: ChangingBackups,
): BackupDeps => ({
  node: d.configuration.node.name,
  store,
  gateway,
  registry,
  cluster: d.configuration.cluster,
  clock: d.clock.now,
  heldArtifacts: () => artifacts.heldAnywhere(),
  get backups() {
    return backups.current;
  },
});

const streamsOf = (d: Aetherd, store: EventStore, gateway: Gateway): StreamDeps => ({
  node: d.configuration.node.name,
  store,
  gateway,
  registry,
  leader: () => leaderOf(d, store),
  refusalOf: (actor) => d.revocations.refusalOfActor(actor),
  onDenied: (what, caller) => d.refusals.note(what, `${caller.role}:${caller.name}`, ""),
});

const switchesOf = ({ configuration, dialAt, clock, tls }: Aetherd, store: EventStore) =>
  makeSwitches({ configuration, store, dialAt, now: clock.now, caKeys: () => tls.caKeys() });

function accessOf(
  d: Aetherd,
  { member, store }: RunningMember<PeerTransport>,
  gateway: Gateway,
  agents: AgentService,
): StreamService {
  const { cluster, node } = d.configuration;
  return new StreamService({
    node: node.name,
    member,
    store,
    gateway,
    tls: clientTls(d.tls, { clusterId: cluster.id }),
    addressOf: (id) => d.dialAddressOf(store, id),
    dataDir: d.configuration.dataDir,
    summon: async (name, key) =>
      (await agents.tickets.summon(agents.hub.questions, name, key)) ?? agents.tickets.summon(agents.standbys, name, key),
  });
}

function rotationOf(d: Aetherd, { member, store }: RunningMember<PeerTransport>, gateway: Gateway): RotationService {
  const { configuration, tls, http, log } = d;
  const addressOf = (id: number) => d.dialAddressOf(store, id);
  return new RotationService({ node: configuration.node.name, member, store, gateway, tls, http, log, addressOf });
}

function agentsOf(
  d: Aetherd,
  { member, store }: RunningMember<PeerTransport>,
  gateway: Gateway,
  rotation: RotationService,
  artifacts: ArtifactService,
  secrets: MemberSecrets,
): AgentService {
  const { cluster, node, listen } = d.configuration;
  const onRefused = (what: string, identity: string, address: string): void => d.refusals.note(what, identity, address);
  const lookUpSecret = (text: string) => secrets.lookUp(text, "login");
  const logins = new LoginService({ cluster, node: node.name, registry, store, gateway, tls: d.tls, onRefused, lookUpSecret });
  return new AgentService({
    clusterId: cluster.id,
    node: node.name,
    member,
    listen,
    onConfirmed: agentMoves(
      rotation,
      () => store.world,
      () => performance.now(),
    ),
    serveArtifact: artifactsForAgents(artifacts, cluster.id),
    installs: (ports) => startInstalls(ports, artifacts),
    serveSecrets: secretsForAgents({
      secrets,
      store,
      gateway,
      clusterId: cluster.id,
      clock: d.clock.now,
      known: () => store.applied,
    }),
    serveLogin: (request, response) => logins.serve(request, response),
    registry,
    store,
    gateway,
    tls: d.tls,
    timers: systemClock,
    clock: d.clock,
    log: d.log,
    addressOf: (id) => d.dialAddressOf(store, id),
    onRefused,
  });
}

function controllersOf(
  d: Aetherd,
  member: RunningMember<PeerTransport>,
  ports: Pick<
    ControllerPorts,
    "gateway" | "backups" | "liveness" | "askAgents" | "copyVolume" | "artifacts" | "scaling" | "heard" | "otlp" | "alerts"
  > &
    ReturnType<typeof makeSwitches>,
): Runner {
  const { configuration, settings, dialAt } = d;
  const { cluster, node } = d.configuration;
  return startControllers({
    ...ports,
    certificates: certificateIssuer({ ...ports, keyring: ports.secrets.keyring, authority: () => d.tls.authority() }),
    names: [
      addressController,
      endpointController({ ...ports, timers: systemClock, log: d.log }),
      feedController({ ...ports, timers: systemClock }),
    ],
    registry,
    cluster,
    node: node.name,
    member,
    signer: {
      get certificate() {
        return d.tls.certificate;
      },
      sign: (statement) => sign(d.tls.key, statement),
    },
    log: d.log,
    timers: systemClock,
    heardAgoMs: (id) => member.transport.heardAgoMs(id),
    refusals: d.refusals,
    drawId: randomUUID,
    cloud: {
      // The providers are loaded only by a leader in a cloud.
      connect: async (request) =>
        (await import("../maintenance/provisioning/connect.ts")).connectCloud({ ...request, configuration, settings, dialAt }),
      onChange: (changed) => {
        const stops = [settings.onChange(changed), d.tls.onSwitch(changed)];
        return () => stops.forEach((stop) => stop());
      },
    },
    own: () => d.releases.notes(),
    clock: d.clock,
  });
}
