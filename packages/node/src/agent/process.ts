/** The life of an agent's process: it locks the folder, joins if it must, and runs until it is stopped or has ended. */
import { randomUUID } from "node:crypto";
import { agentFeatureLevel } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { entrancesInView } from "@aether/core/internal/delivery/ingress/view-key";
import { hostCheckTopic, type HostReport } from "@aether/core/internal/maintenance/host-check/protocol";
import { waitUntil } from "@aether/system/internal/wait";
import { Agent } from "./agent.ts";
import { ArtifactCache } from "./workloads/artifacts/cache.ts";
import { bootClock } from "./boot-clock.ts";
import { serveControl, type AgentStatus, type ControlRequest } from "./control.ts";
import { dialStream, makeDial } from "./link/dial.ts";
import { endStandIn } from "./delivery/dns/stand-in.ts";
import { DiskWatch } from "./disk-watch.ts";
import type { AgentFolder } from "./folder.ts";
import { machineIdentity } from "../host/hardware/inspect.ts";
import { AgentFault, type AgentHost } from "./host.ts";
import { joinCluster } from "./link/join-cluster.ts";
import type { JoinSettings } from "./link/join-settings.ts";
import type { JoinRefusal } from "./link/join.ts";
import { isSignedBy } from "./link/keys.ts";
import { dependsOnLease } from "./link/lease-view.ts";
import { answerLog } from "./log-topic.ts";
import { checkMachine } from "./machine-check.ts";
import { startModules } from "./modules.ts";
import { engineTelemetry } from "./workloads/runtime/container/engine-choice.ts";
import type { NodeWorkOptions } from "./node-work-options.ts";
import { NodeWork } from "./node-work.ts";
import { readSystemUuid } from "../host/hardware/system-uuid.ts";
import { migrateFolder } from "./old-data/migrations.ts";
import { OwnHost } from "./own-host.ts";
import { followSshServer } from "./ssh-server.ts";
import type { AgentIdentity, AgentPorts, Contact, Ending, View, Work } from "./ports.ts";
import { addressTowards } from "./workloads/resources/addresses.ts";
import { endWork } from "./workloads/resources/end-work.ts";
import { secretFetcher } from "./workloads/resources/fetch-secrets.ts";
import { AgentStreams } from "./workloads/streams/serve.ts";
import { keepStandby } from "./workloads/streams/standby.ts";
import { Sampler } from "./monitoring/telemetry/sampler.ts";
import { emptyView, ownView } from "./link/view.ts";
import { Warnings } from "./warnings.ts";
import { observerWork } from "./sites/observer.ts";
import { hostname } from "node:os";
import { findHostAddress } from "./workloads/resources/host-address.ts";

export type Outcome = "stopped" | Ending | JoinRefusal;

const joinLogMs = 60_000;
const checkMs = 4_000;

export class AgentProcess {
  readonly #host: AgentHost;
  readonly #folder: AgentFolder;
  readonly #sampler: Sampler;
  readonly #clock = bootClock();
  readonly #warnings = new Warnings(this.#clock);
  readonly #stopping = new AbortController();
  #running: { readonly agent: Agent; readonly name: string; readonly work: Work; readonly topics?: AgentPorts["topics"] } | null =
    null;
  /**
   * What the status says while the node's work is being opened. A trial's supervisor may give a node with any entrance only the short time of
   * a lease, until the agent on trial says that it needs none. On a busy machine the work opens too late for that.
   * Other nodes say nothing yet, because the first contact also starts the supervisor's 5 s limit for an agent that hangs.
   */
  #contactAtStart: Contact | undefined;
  /** Of the stored view, while the agent takes over its work. */
  #dutyAtStart: AgentStatus["duty"] = null;
  #addresses: readonly string[];
  #joinFault = "";
  #leaving = false;

  /** `addresses` are added to those that the folder has. */
  constructor(host: AgentHost, folder: AgentFolder, addresses: readonly string[]) {
    this.#host = { ...host, log: this.#warnings.watch(host.log) };
    this.#folder = folder;
    this.#sampler = new Sampler(host.version);
    this.#addresses = addresses;
  }

  /** `settings` is called only if the folder has no identity. */
  run(settings: () => JoinSettings): Promise<Outcome> {
    return this.#folder.locked(async () => {
      const close = await serveControl(this.#folder.path, (request) =>
        request.t === "check" ? this.#checkHost(request) : this.#control(request),
      );
      try {
        const identity = (await this.#folder.readIdentity()) ?? (await this.#join(settings()));
        if ("reason" in identity) return this.#stopping.signal.aborted ? "stopped" : identity;
        const outcome =
          identity.ended ?? (await (identity.observeOnly ? this.#observe(identity) : this.#serveAndWatchDisk(identity)));
        if (outcome !== "stopped" && !identity.observeOnly) await endWork(this.#folder, "remove");
        return outcome;
      } finally {
        this.#sampler.stop();
        await close();
      }
    });
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Stops the agent because its member has ended. Not during a node's shutdown: the member goes first, and the agent still has to end its work. */
  endWithMember(): void {
    if (this.#stopping.signal.aborted || this.#control({ t: "status" }).duty === "shutting-down") return;
    this.#host.log.warn("member-died", { next: "the agent ends with it; aether cluster start brings both back" });
    this.stop();
  }

  async #join(settings: JoinSettings): Promise<AgentIdentity | JoinRefusal> {
    const { log } = this.#host;
    log.info("joining", { members: settings.addresses.join(",") });
    let quietUntil = 0;
    const result = await joinCluster(this.#folder, settings, this.#stopping.signal, ({ message }) => {
      this.#joinFault = message;
      if (this.#clock.now() < quietUntil) return;
      quietUntil = this.#clock.now() + joinLogMs;
      log.warn("not-joined", { why: message });
    });
    if (!("reason" in result)) log.info("joined", { node: result.name, cluster: result.clusterId });
    return result;
  }

  async #serveAndWatchDisk(identity: AgentIdentity): Promise<Outcome> {
    await migrateFolder(this.#folder, this.#host.log, this.#host.releases?.isOnTrial === true);
    const served = new AbortController();
    const watching = new DiskWatch(this.#folder, this.#host.log).run(served.signal);
    try {
      const view = await this.#storedView();
      this.#dutyAtStart = ownView(view, identity.name)?.duty ?? null;
      if (entrancesInView.has(view, identity.name) && !dependsOnLease(view, identity.name))
        this.#contactAtStart = { heardAt: 0, hasReported: false, needsLease: false };
      return await this.#serve(identity, view);
    } finally {
      this.#dutyAtStart = null;
      served.abort();
      await watching;
    }
  }

  async #serve(identity: AgentIdentity, view: View): Promise<Outcome> {
    const { version, log, readLog, releases } = this.#host;
    const { signal } = this.#stopping;
    const key = await this.#folder.keyOf(identity);
    // Without an id each start counts as a boot. That only delays the first lease.
    const bootId = this.#sampler.boot === "unknown" ? null : this.#sampler.boot;
    const boot = bootId ?? randomUUID();
    const isOtherMachine = await checkMachine(this.#folder, machineIdentity("/"), log);
    const options = { ...this.#workOptions(identity.name, key, boot, () => agent), isOtherMachine, origin: identity.origin };
    const [work, ssh] = await Promise.all([NodeWork.open(options), this.#followSshServer(), this.#sampler.start()]);
    if (signal.aborted) return work.close().then(() => "stopped");
    if (releases?.isOnTrial !== true) await endStandIn(this.#folder.path);
    const ended = this.#ending();
    const dial = makeDial(key);
    const streams = new AgentStreams(work);
    const host = new OwnHost(options.address);
    const modules = startModules({
      host: this.#host,
      options,
      work,
      streams,
      dialStream: (path) => dialStream(dial, agent.session.member ?? "", agent.access, path),
      stored: view,
      bootId,
      agent: () => agent,
      signal,
      stopAgent: () => this.stop(),
    });
    let saving = Promise.resolve();
    const ports: AgentPorts = {
      version,
      ...(releases && { release: releases.running, isOnTrial: releases.isOnTrial }),
      log,
      level: agentFeatureLevel,
      boot,
      work: modules.work,
      clock: this.#clock,
      random: Math.random,
      dial,
      isSignedBy,
      saveIdentity: (next) => (saving = this.#folder.saveIdentity(next)),
      saveView: (next) => (saving = signal.aborted ? saving : this.#folder.saveView(next)),
      telemetry: () => ({ ...this.#sampler.sample(), ...work.pools.telemetry, ...engineTelemetry(this.#folder.path) }),
      topics: new Map([["log", (body) => answerLog(readLog, body)], ...modules.topics]),
      onBroadcast: (frame) => work.takeBroadcast(frame),
      sources: () => work.privatePorts.sources,
      onHorizon: (horizon) => work.ports.confirm(horizon),
      host: () => host.current,
      ...identifyHost(),
      ssh,
      warnings: () => this.#warnings.list(),
      onEnd: ended.resolve,
    };
    const agent: Agent = new Agent(ports, identity, view);
    this.#running = { agent, name: identity.name, work, topics: ports.topics };
    log.info("started", { node: identity.name, version, duty: ownView(view, identity.name)?.duty ?? "unknown", ...view.epoch });
    await host.follow(() => agent.report(), signal);
    agent.start();
    agent.addAddresses(this.#addresses);
    const standby = this.#standBy(agent, streams, dial);
    const outcome = await ended.promise;
    standby.abort();
    agent.stop();
    await streams.stop();
    // A node that has left or is revoked gives its workloads their grace.
    await waitUntil(() => signal.aborted || work.observe().running.length === 0, Infinity);
    await Promise.all([work.close(), modules.close()]);
    this.stop();
    // No write may outlast the lock.
    await saving.catch(() => undefined);
    return outcome;
  }

  /** None of the node's work is opened, and no stream is served. */
  async #observe(identity: AgentIdentity): Promise<Outcome> {
    const { version, log, readLog, root = "/" } = this.#host;
    const { signal } = this.#stopping;
    const clock = this.#clock;
    const node = identity.name;
    const key = await this.#folder.keyOf(identity);
    const view = await this.#storedView();
    const [ssh] = await Promise.all([this.#followSshServer(), this.#sampler.start()]);
    if (signal.aborted) return "stopped";
    const ended = this.#ending();
    const work = observerWork({ node, root, folder: this.#folder.path, clock, log, onChange: () => agent.report() });
    let saving = Promise.resolve();
    const ports: AgentPorts = {
      version,
      log,
      level: agentFeatureLevel,
      boot: this.#sampler.boot === "unknown" ? randomUUID() : this.#sampler.boot,
      work,
      clock,
      random: Math.random,
      dial: makeDial(key),
      isSignedBy,
      saveIdentity: (next) => (saving = this.#folder.saveIdentity(next)),
      saveView: (next) => (saving = signal.aborted ? saving : this.#folder.saveView(next)),
      telemetry: () => this.#sampler.sample(),
      ssh,
      topics: new Map([["log", (body) => answerLog(readLog, body)], ...work.topics]),
      warnings: () => this.#warnings.list(),
      onEnd: ended.resolve,
    };
    const agent: Agent = new Agent(ports, identity, view);
    this.#running = { agent, name: node, work };
    log.info("started", { node, version, mode: "observe-only", ...view.epoch });
    agent.start();
    agent.addAddresses(this.#addresses);
    const outcome = await ended.promise;
    agent.stop();
    work.close();
    this.stop();
    await saving.catch(() => undefined);
    return outcome;
  }

  /** Resolves by itself when the process is told to stop. */
  #ending(): PromiseWithResolvers<Outcome> {
    const ended = Promise.withResolvers<Outcome>();
    this.#stopping.signal.addEventListener("abort", () => ended.resolve("stopped"));
    return ended;
  }

  #followSshServer(): ReturnType<typeof followSshServer> {
    return followSshServer(this.#host.root ?? "/", () => this.#running?.agent.report(), this.#stopping.signal);
  }

  #standBy(agent: Agent, streams: AgentStreams, dial: ReturnType<typeof makeDial>): AbortController {
    const standby = new AbortController();
    void keepStandby(
      {
        streams,
        isNeeded: () => agent.session.member === null && agent.orders.leaseUntil <= this.#clock.now(),
        addresses: () => agent.access.addresses,
        dial: (address, path) => dialStream(dial, address, agent.access, path),
      },
      standby.signal,
    );
    return standby;
  }

  /** `agent` is first called after the first orders. */
  #workOptions(node: string, key: string, boot: string, agent: () => Agent): NodeWorkOptions {
    const { log, workloadHost, watchdog, upstreams, dnsPort, memberFolder } = this.#host;
    const findAddress = memberFolder === undefined ? addressTowards : findHostAddress;
    return {
      node,
      key,
      boot,
      log,
      watchdog,
      upstreams,
      dnsPort,
      memberFolder,
      clock: this.#clock,
      folder: this.#folder,
      artifacts: new ArtifactCache(this.#folder.path, () => ({ key, ...agent().access })),
      fetchSecrets: secretFetcher(key, agent),
      fetchStaleSecrets: secretFetcher(key, agent, () => agent().orders.view.epoch),
      address: async () => workloadHost ?? findAddress([agent().session.member ?? [], agent().access.addresses].flat()),
      link: {
        certificate: () => agent().access.certificate,
        dialMember: (path) => dialStream(makeDial(key), agent().session.member ?? "", agent().access, path),
      },
      sensors: () => this.#sampler.sensors,
      onChange: () => agent().report(),
    };
  }

  /** A damaged view can be dropped: a session's first view follows a read barrier, so it is never older than the one that was lost. */
  async #storedView(): Promise<View> {
    try {
      return (await this.#folder.readView()) ?? emptyView;
    } catch (error) {
      if (!(error instanceof AgentFault) || error.kind !== "damaged") throw error;
      this.#host.log.warn("view-damaged", { why: error.message, next: "the agent waits for a member to send the current view" });
      return emptyView;
    }
  }

  async #checkHost(request: ControlRequest): Promise<AgentStatus> {
    const check = (await this.#running?.topics?.get(hostCheckTopic)?.(request, checkMs)) as HostReport | undefined;
    return { ...this.#control(request), ...(check && { check }) };
  }

  #control(request: ControlRequest): AgentStatus {
    const { agent, work, name = "" } = this.#running ?? {};
    if (request.t === "stop") this.stop();
    if (request.t === "leave" && agent !== undefined && !this.#leaving) {
      this.#leaving = true;
      agent.leave();
    }
    if (request.t === "addresses") {
      this.#addresses = [...request.addresses];
      agent?.addAddresses(this.#addresses);
    }
    const { view = emptyView, leaseUntil = 0 } = agent?.orders ?? {};
    const warnings = this.#warnings.list();
    const contact = agent?.contact ?? this.#contactAtStart;
    return {
      pid: process.pid,
      version: this.#host.version,
      ...(this.#host.releases && { release: this.#host.releases.running.id }),
      ...(contact && { contact }),
      ...(agent?.session ?? { member: null, fault: this.#joinFault }),
      duty: agent === undefined ? this.#dutyAtStart : (ownView(view, name)?.duty ?? null),
      epoch: view === emptyView ? null : view.epoch,
      lease: leaseUntil > this.#clock.now(),
      workloads: work?.observe().running.length ?? 0,
      ...(warnings.length > 0 && { warnings }),
    };
  }
}

/** How others know this host: fence devices by its UUID, and restic by its name, which can change while the agent runs. */
function identifyHost(): Pick<AgentPorts, "systemUuid" | "hostName"> {
  return { systemUuid: readSystemUuid(), hostName: hostname };
}
