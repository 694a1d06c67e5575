/** A simulated host with a disk, a clock and jobs. While it is up, a process on it runs the product's agent. */
import { agentAddressOf, agentFeatureLevel } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import type { AgentFrame, Link, MemberFrame } from "@aether/core/internal/cluster/agent-protocol/frames";
import { Agent } from "@aether/node/internal/agent/agent";
import { isFinal } from "@aether/node/internal/agent/link/join";
import { secretHash } from "@aether/node/internal/agent/link/keys";
import type { AgentIdentity, AgentPorts, DialEvents, Ending, Orders, View, Work } from "@aether/node/internal/agent/ports";
import { addressOf } from "../../../world/names.ts";
import type { Stream } from "../../../world/stream.ts";
import { Process } from "../../../world/world.ts";
import { Jobs } from "./jobs.ts";
import type { Scene } from "./scene.ts";

/** What one process of the agent gives to its work. */
export interface WorkHost extends Pick<AgentPorts, "boot" | "clock" | "log"> {
  /** Makes the change on the host's disk, with that disk's delays and faults. */
  readonly write: (change: () => unknown) => Promise<void>;
  readonly onChange: () => void;
}

export type HostWork = Required<Pick<AgentPorts, "work" | "topics">> & Pick<AgentPorts, "onBroadcast" | "onHorizon">;

export interface HostPorts {
  /** In runs with workloads. The jobs then only keep track of the lease. */
  readonly workOf: ((simHost: SimHost, host: WorkHost) => HostWork) | undefined;
  readonly dial: (simHost: SimHost, address: string, certificate: string | null, events: DialEvents) => Link;
  /** `onOrders` is called before the host's jobs get the orders, and `onObeyed` after. */
  readonly onOrders: (simHost: SimHost, orders: Orders) => void;
  readonly onObeyed: (simHost: SimHost) => void;
}

/** What its operating system does to the agent. */
export interface HostSystem {
  /** Called before each start of the agent. False: the system does not get that far. */
  boots(): boolean;
  /** False: open connections go on, and new ones are refused. */
  readonly canDial: boolean;
}

/** The time after which a host that has not joined tries again. */
const joinMs = 6_000;
const reportMs = 1_000;

export class SimHost {
  /** Several hosts may claim one node's name; the label is this host's alone. */
  readonly name: string;
  readonly label: string;
  /** No fault is injected into this host. */
  readonly spared: boolean;
  /** The digest of its agent's key, which the agent's row holds once it has joined. */
  key: string;
  disk: { identity?: AgentIdentity; view?: View } = {};
  diskFault: "slow" | "full" | null = null;
  /** Until when nothing leaves it, and nothing reaches it. */
  readonly cutUntil = { out: 0, in: 0 };
  /** A cut in both directions whose end is not known in advance. */
  isUnplugged = false;
  process: Process | null = null;
  agent: Agent | null = null;
  jobs: Jobs;
  /** Owns what happens beside the agent, from one loss of power to the next. A hypervisor can pause it. */
  kernel = new Process("kernel");
  isOn = false;
  system: HostSystem = { boots: () => true, canDial: true };
  /** When its agent last started or woke up. */
  actsSince = 0;
  /** It does not start again: destroyed, refused, revoked or gone. */
  retired = false;
  readonly #scene: Scene;
  readonly #ports: HostPorts;
  /** The secret of its join token. */
  readonly #secret: string;
  readonly #draw: Stream;
  /** How fast its clock runs, where 1 is the world's time. */
  readonly #rate: number;
  #work: Work | undefined;
  #boots = 0;
  #bootedAt = 0;

  constructor(scene: Scene, ports: HostPorts, name: string, secret: string) {
    const number = scene.count("boxes");
    this.#scene = scene;
    this.#ports = ports;
    this.name = name;
    this.#secret = secret;
    this.label = `${name}.${number}`;
    this.spared = scene.plan.calm && number === 1;
    this.key = secretHash(this.label);
    this.#draw = scene.cluster.stream(`agents/box ${number}`);
    this.#rate = 1 + this.#draw.pick([-1, -1, 0, 1]) * scene.cluster.plan.skew;
    this.jobs = this.#noJobs();
  }

  get boot(): string {
    return `${this.label}-${this.#boots}`;
  }

  readonly now = (): number => (this.#scene.cluster.world.now - this.#bootedAt) * this.#rate;

  observe(): ReturnType<Work["observe"]> {
    return (this.#work ?? this.jobs).observe();
  }

  record(what: string): void {
    this.#scene.cluster.world.record(this.label, what);
  }

  /** Runs `f` at this time of the host's clock, unless it loses power before. The clock begins at 0 with each loss of power. */
  at(time: number, f: () => unknown): void {
    this.#after(time - this.now(), this.kernel, f);
  }

  start(): void {
    if (this.process !== null || this.retired) return;
    this.isOn = true;
    if (!this.system.boots()) return;
    this.process = new Process(this.label);
    if (this.disk.identity === undefined) this.#join(this.process);
    else this.#run(this.process, this.disk.identity);
  }

  /** Stops the agent's process alone. Returns what wakes it. */
  hang(): () => void {
    const { process } = this;
    const { world } = this.#scene.cluster;
    if (process !== null) process.paused = true;
    return () => {
      if (process?.alive !== true) return;
      this.actsSince = world.now;
      world.resume(process);
    };
  }

  /** Kills the agent's process. Its jobs keep running. */
  kill(): void {
    this.process?.die();
    this.process = this.agent = null;
    this.#work = undefined;
  }

  /** The next start is in another boot. */
  powerOff(): void {
    this.#boots += 1;
    this.kill();
    this.kernel.die();
    this.kernel = new Process("kernel");
    this.isOn = false;
    this.#bootedAt = this.#scene.cluster.world.now;
    this.jobs = this.#noJobs();
  }

  retire(why: string): void {
    this.record(why);
    this.retired = true;
    this.kill();
  }

  #noJobs(): Jobs {
    return new Jobs({
      now: this.now,
      drawStopMs: () => this.#draw.between(0, 6_000),
      onStart: (thing) => this.record(`starts ${thing}`),
    });
  }

  /** A timer with its own flag, because the world's canceller misses a timer that came due while the process was paused. */
  #after(ms: number, process: Process, f: () => void): () => void {
    let isSet = true;
    this.#scene.cluster.world.after(ms / this.#rate, process, "timer", () => isSet && f());
    return () => void (isSet = false);
  }

  /** Asks a random member to join, again and again until the identity is saved or the refusal is final. Then it runs the agent. */
  #join(process: Process): void {
    const { nodes } = this.#scene.cluster;
    const addresses = nodes.map(({ name }) => agentAddressOf(addressOf(name)));
    const join: AgentFrame = { t: "join", secret: this.#secret, name: this.name, request: this.key };
    const again = (): void => {
      link.close();
      this.#join(process);
    };
    const cancel = this.#after(joinMs, process, again);
    const link = this.#ports.dial(this, this.#draw.pick(addresses), null, {
      onOpen: () => link.send(JSON.stringify(join)),
      onClose: () => undefined,
      onFrame: (text) => {
        const frame = JSON.parse(text) as MemberFrame;
        if (frame.t === "refused" && isFinal(frame)) this.retire(`cannot join: ${frame.message}`);
        if (frame.t !== "joined") return;
        cancel();
        const identity = { ...frame, addresses };
        this.#save(process, { identity }).then(
          () => this.#run(process, identity),
          () => this.#after(joinMs, process, again),
        );
      },
    });
  }

  #run(process: Process, identity: AgentIdentity): void {
    const { world } = this.#scene.cluster;
    const record = (event: string, fields: object): void => this.record(`${event} ${Object.values(fields).join(" ")}`);
    const host: WorkHost = {
      boot: this.boot,
      clock: { now: this.now, after: (ms, f) => this.#after(ms, process, f) },
      log: { info: record, warn: record },
      write: (change) => this.#write(process, change),
      onChange: () => void this.#after(0, process, () => agent.report()),
    };
    const { work, topics = new Map(), ...hooks } = this.#ports.workOf?.(this, host) ?? {};
    this.#work = work;
    this.actsSince = world.now;
    // When the agent has ended for good, the host retires, but only after its workloads have stopped.
    const onEnd = (ending: Ending): void => {
      if (work === undefined || work.observe().running.length === 0) this.retire(`ends: ${ending}`);
      else this.#after(reportMs, process, () => onEnd(ending));
    };
    const obey = (orders: Orders): void => {
      this.#ports.onOrders(this, orders);
      this.jobs.obey(orders);
      work?.obey(orders);
      this.#ports.onObeyed(this);
    };
    const ports: AgentPorts = {
      version: "0.0.0",
      level: agentFeatureLevel,
      systemUuid: this.label,
      ...host,
      random: () => this.#draw.next(),
      dial: (address, { certificate }, events) => this.#ports.dial(this, address, certificate, events),
      isSignedBy: () => false,
      saveIdentity: (newer) => this.#save(process, { identity: newer }),
      saveView: (view) => this.#save(process, { view }),
      telemetry: () => undefined,
      topics,
      ...hooks,
      work: { obey, observe: () => this.observe() },
      onEnd,
    };
    const agent: Agent = (this.agent = new Agent(ports, identity, this.disk.view));
    const report = (): void => {
      world.after(reportMs, process, "report", report);
      agent.report();
    };
    if (work === undefined) report();
    agent.start();
  }

  #save(process: Process, files: SimHost["disk"]): Promise<void> {
    return this.#write(process, () => (this.disk = { ...this.disk, ...files }));
  }

  /** A file is replaced whole, some time before the process hears of it. */
  async #write(process: Process, change: () => unknown): Promise<void> {
    const wait = (): Promise<void> =>
      new Promise((resume) => {
        this.#scene.cluster.world.after(this.#draw.around(this.diskFault === "slow" ? 2_000 : 3), process, "write", resume);
      });
    await wait();
    if (this.diskFault !== null) this.#scene.count(`${this.diskFault}Writes`);
    if (this.diskFault === "full") throw new Error("ENOSPC");
    change();
    await wait();
  }
}
