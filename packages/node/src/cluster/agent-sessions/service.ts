/** Serves agents in a daemon: the hub on its port, and the requests to other members. */
import * as Schema from "effect/Schema";
import { agentPortOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { agentRoutes, HeardAgents } from "@aether/core/internal/cluster/agent/routes";
import { cloudInstances, isProgramAwaited } from "@aether/core/internal/cluster/cloud-instance/state";
import { generationId, generations } from "@aether/core/internal/cluster/generation/state";
import type { HostPort } from "@aether/core/internal/kernel/address";
import { oidcProviders, providerId, providerOf } from "@aether/core/internal/identity/login/provider";
import { trustRules } from "@aether/core/internal/identity/pipeline/state";
import { gitSources } from "@aether/core/internal/sources/git-source/state";
import { sites } from "@aether/core/internal/sites/fleet/state";
import type { EventStore } from "@aether/store/internal/types";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { ClusterCa } from "../../base/pki/cluster-ca.ts";
import { clientTls, type TlsMaterial } from "../../base/pki/tls.ts";
import { overConnection } from "../member/over-connection.ts";
import type { PeerTransport } from "../transport/peer-transport.ts";
import { makePeerHttp, type PeerHttp } from "../member/peer-http.ts";
import { readOpenFilesMax } from "../../base/process/usage.ts";
import { askMembers } from "./ask-members.ts";
import { keepAuthority } from "./authority.ts";
import { Hub } from "./hub.ts";
import { listenForAgents, type ListenerOptions, type ServeArtifact, type ServeSecrets } from "./listener.ts";
import { Liveness } from "./lost-node-detector.ts";
import type { Confirmation, Heard, SessionPorts } from "./ports.ts";
import type { Question, Reply } from "./questions.ts";
import { sharedBarrier } from "./shared-barrier.ts";
import { Standbys } from "./standbys.ts";
import { Tickets } from "./tickets.ts";

export interface AgentServiceParts extends Omit<SessionPorts, "relay" | "notifyLeader" | "authority"> {
  readonly store: EventStore;
  readonly member: number;
  readonly transport: Pick<PeerTransport, "ask" | "respond">;
  readonly serveArtifact?: ServeArtifact | undefined;
  readonly serveSecrets?: ServeSecrets | undefined;
  readonly serveMigration?: ListenerOptions["serveMigration"];
  readonly serveLogin?: ListenerOptions["serveLogin"];
  readonly serveWebhook?: ListenerOptions["serveWebhook"];
  readonly serveProgram?: ListenerOptions["serveProgram"];
  readonly serveSite?: ListenerOptions["serveSite"];
  /** Creates the server for installers, with the same ports that the hub gets. */
  readonly installs?: (ports: SessionPorts) => { readonly serve: ListenerOptions["serveInstall"]; stop(): void };
  /** The address of the member's API, from which the port for agents is derived. */
  readonly listen: HostPort;
  readonly tls: TlsMaterial & { authority(duty?: "shows"): Promise<ClusterCa>; readonly authorityVersion?: unknown };
  /** Where this member dials another. */
  readonly addressOf: (member: number) => string | undefined;
}

const connectionsMax = 20_000;
const reportWithinMs = 3_000;
const listenAgainMs = 5_000;
const warnEveryMs = 60_000;
const repliesBytesMax = 16 * 1024 * 1024;

export class AgentService {
  readonly hub: Hub;
  readonly tickets = new Tickets();
  readonly standbys: Standbys;
  /** A controller: the runner starts it. */
  readonly liveness: Liveness;
  /** Why the port is not open although it is needed, or null. */
  fault: string | null = null;
  readonly #parts: AgentServiceParts;
  /** Two connection pools, so that slow questions cannot hold up heartbeats. */
  readonly #http: Readonly<Record<"heard" | "ask", PeerHttp>>;
  /** Ends the present stage: waiting for the first token, an OIDC provider, a webhook, a site or a machine, waiting for the port, or listening. */
  #close: () => void;
  readonly #installs: ReturnType<NonNullable<AgentServiceParts["installs"]>> | undefined;
  #stopped = false;
  #warnedAt = -Infinity;

  constructor(parts: AgentServiceParts) {
    this.#parts = parts;
    const tls = clientTls(parts.tls, { clusterId: parts.clusterId });
    this.#http = {
      heard: overConnection(parts.transport, makePeerHttp(tls)),
      ask: makePeerHttp(tls, undefined, { connectionsMax: 32, replyBytesMax: repliesBytesMax }),
    };
    this.standbys = new Standbys(parts);
    this.liveness = new Liveness(parts);
    this.#respondToReports();
    const keep = (duty?: "shows") =>
      keepAuthority(
        parts.clusterId,
        () => parts.tls.authority(duty),
        () => parts.tls.authorityVersion,
      );
    const authorities = { signs: keep(), shows: keep("shows") };
    const gateway = { ...parts.gateway, barrier: sharedBarrier(parts.timers, (ms) => parts.gateway.barrier(ms)) };
    const ports: SessionPorts = {
      ...parts,
      gateway,
      relay: `${parts.member}/${Date.now()}`,
      notifyLeader: (heard) => this.#reportToLeader(heard),
      authority: (duty) => authorities[duty ?? "signs"](),
    };
    this.hub = new Hub(ports);
    this.#installs = parts.installs?.(ports);
    const listenIfNeeded = (): void => {
      const { world } = parts.store;
      if (
        (world.get(generations, generationId) ?? providerOf(world)) === undefined &&
        world.countBy(gitSources, "webhook", "") + world.count(sites) + world.count(trustRules) === 0 &&
        !isProgramAwaited(world)
      )
        return;
      this.#close();
      void this.#listen();
    };
    const openers = [`${generations.name}/${generationId}`, `${oidcProviders.name}/${providerId}`];
    this.#close = parts.store.onApplied((changed) => {
      if (
        openers.some((thing) => changed?.has(thing) !== false) ||
        parts.store.world.count(trustRules) > 0 ||
        parts.store.world.count(gitSources) + parts.store.world.count(sites) + parts.store.world.count(cloudInstances) > 0
      )
        listenIfNeeded();
    });
    listenIfNeeded();
  }

  /** Asks through all members. An agent that has no session, or is late, has no reply. */
  async ask(question: Question): Promise<readonly Reply[]> {
    const { store, member, addressOf } = this.#parts;
    const { voters, learners } = store.membership;
    const others = [...voters, ...learners].flatMap((id) => (id === member ? [] : (addressOf(id) ?? [])));
    const remote = others.map((address) => async (passed: Question) => {
      const reply = await this.#http.ask.ask("POST", address, agentRoutes.routes.ask.path, question.withinMs, passed);
      return reply.ok && reply.status === 200 ? (reply.body as { readonly replies: readonly Reply[] }).replies : [];
    });
    return askMembers(question, (own) => this.hub.questions.ask(own), remote);
  }

  stop(): void {
    this.#stopped = true;
    this.#close();
    this.hub.stop();
    this.#installs?.stop();
    for (const http of Object.values(this.#http)) http.close();
  }

  /** A report that this member does not confirm is declined. It comes again over HTTPS, which says why. */
  #respondToReports(): void {
    const { path } = agentRoutes.routes.heard;
    const decode = Schema.decodeUnknownSync(HeardAgents);
    this.#parts.transport.respond(path, async (body) => (await this.liveness.confirm(decode(body))) ?? undefined);
  }

  async #reportToLeader(heard: Heard): Promise<Confirmation | null> {
    const { state, leader } = this.#parts.store.role;
    if (state === "leader") return this.liveness.confirm(heard);
    const address = this.#parts.addressOf(leader);
    if (address === undefined) return null;
    const reply = await this.#http.heard.ask("POST", address, agentRoutes.routes.heard.path, reportWithinMs, heard);
    return reply.ok && reply.status === 200 ? (reply.body as Confirmation) : null;
  }

  /** A member whose port is taken goes on, and its agents go to the others. */
  async #listen(): Promise<void> {
    const { listen, tls, log, timers, onRefused } = this.#parts;
    const port = agentPortOf(listen.port);
    const max = Math.min(connectionsMax, Math.floor((readOpenFilesMax() ?? Infinity) / 2));
    const onFull = (): void => {
      if (timers.now() - this.#warnedAt < warnEveryMs) return;
      this.#warnedAt = timers.now();
      log.warn("agent-port-full", {
        connections_max: max,
        next: "add members, or raise the limit of open files (LimitNOFILE, ulimit -n)",
      });
    };
    try {
      this.#close = await listenForAgents({
        host: listen.host,
        port,
        tls,
        hub: this.hub,
        tickets: this.tickets,
        standbys: this.standbys,
        connectionsMax: max,
        onFull,
        serveArtifact: this.#parts.serveArtifact,
        serveSecrets: this.#parts.serveSecrets,
        serveMigration: this.#parts.serveMigration,
        serveLogin: this.#parts.serveLogin,
        serveWebhook: this.#parts.serveWebhook,
        serveProgram: this.#parts.serveProgram,
        serveSite: this.#parts.serveSite,
        serveInstall: this.#installs?.serve,
        onRefused,
      });
      this.fault = null;
      log.info("listening-for-agents", { port });
    } catch (error) {
      const why = `cannot listen for agents on port ${port}: ${errorText(error)}`;
      if (why !== this.fault) log.error("agent-port-closed", { why, next: "free the port; it is tried again every 5 s" });
      this.fault = why;
      this.#close = timers.after(listenAgainMs, () => void this.#listen());
    }
    if (this.#stopped) this.#close();
  }
}
