/**
 * The operating system of a host: firmware, watchdog, timer and a driver as models, and the product's executor and steps on them. A reboot
 * goes back by the watchdog, as an image does. A switch goes back by the timer, as NixOS does.
 */
import type { RolloutOrder } from "@aether/core/internal/maintenance/rollout/protocol";
import { emptyView } from "@aether/node/internal/agent/link/view";
import { Executor } from "@aether/node/internal/agent/maintenance/operation/executor";
import { pause } from "@aether/system/internal/wait";
import type { SystemDriver } from "@aether/node/internal/agent/maintenance/rollout/driver";
import { NodeRollout } from "@aether/node/internal/agent/maintenance/rollout/node-rollout";
import type { RolloutPorts, TrialTimer } from "@aether/node/internal/agent/maintenance/rollout/ports";
import { isOpen, type Trial } from "@aether/node/internal/agent/maintenance/rollout/trial-note";
import type { Work } from "@aether/node/internal/agent/ports";
import type { SimNode } from "../../cluster/node.ts";
import type { RolloutsPlan } from "../../plan/maintenance.ts";
import type { Stream } from "../../world/stream.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { HostSystem, SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import type { SystemFault, Systems } from "./systems.ts";

export interface HostParts {
  readonly scene: Scene;
  readonly plan: RolloutsPlan;
  readonly systems: Systems;
  /** Called when a new system begins to run. */
  readonly onTrial: (host: Host, order: RolloutOrder) => void;
  /** Called just before the driver confirms the running system. */
  readonly onConfirm: (host: Host) => void;
}

type Write = <T>(change: () => T) => Promise<T>;

const never = new Promise<never>(() => undefined);
const named = (id: string) => ({ id, label: id.slice(0, 12) });

export class Host implements HostSystem {
  readonly simHost: SimHost;
  /** The member that goes down with it. */
  readonly member: SimNode | undefined;
  /** The id of the system that it boots unless a trial is armed. */
  confirmed = "installed";
  /** The id of the system that runs. While the host is off, it is the confirmed one. */
  running = "installed";
  /** The trial of the next boot, and of that one only. */
  next: RolloutOrder | null = null;
  /** The record that the agent keeps on disk of its latest trial. */
  note: Trial | null = null;
  /** Since when it hangs, in the world's time. */
  hangsSince: number | null = null;
  readonly #parts: HostParts;
  readonly #draw: Stream;
  readonly #timers = new Map<string, "armed" | "disarmed" | "fired">();
  #previous: string | null = null;
  /** Whether the system that was last activated has begun to run. */
  #hasStarted = false;
  #boot = "";
  #bootedAt = 0;
  #hasAgent = true;

  /** In its first boot. */
  constructor(simHost: SimHost, parts: HostParts) {
    this.simHost = simHost;
    this.#parts = parts;
    this.#draw = parts.scene.cluster.stream(`rollouts/host ${simHost.label}`);
    this.member = parts.scene.cluster.nodes.find(({ name }) => name === simHost.name);
    simHost.system = this;
    this.boots();
  }

  get fault(): SystemFault | undefined {
    return this.running === this.confirmed ? undefined : this.#parts.systems.faultOn(this.simHost.label, this.running);
  }

  get canDial(): boolean {
    return this.fault !== "offline";
  }

  /** A trial is armed, or runs. */
  get isOnTrial(): boolean {
    return this.next !== null || this.running !== this.confirmed;
  }

  /**
   * Called before each start of the agent. The first call of a boot plays that boot, with the armed trial and its fault, if any. False when
   * the system hangs or panics before the agent starts.
   */
  boots(): boolean {
    const { simHost, next: trial } = this;
    if (this.#boot === simHost.boot) return this.#hasAgent;
    this.#boot = simHost.boot;
    this.#bootedAt = simHost.now();
    this.next = null;
    simHost.kernel.onDeath(() => this.#losesPower());
    const fault = trial === null ? undefined : this.#parts.systems.faultOn(simHost.label, trial.system.id);
    if (fault !== undefined) this.#parts.scene.count(`boots.${fault}`);
    if (trial !== null && fault !== "ignored") this.#run(trial);
    if (fault === "hangs") this.hangsSince = this.#parts.scene.cluster.world.now;
    else if (fault === "panics") simHost.at(simHost.now() + 1_000, () => this.reset("panics"));
    else if (trial !== null) simHost.at(simHost.now() + trial.confirmWithinMs, () => this.#watchdog(trial));
    this.#hasAgent = fault !== "hangs" && fault !== "panics";
    if (this.#hasAgent && this.member !== undefined) this.member.isOn = true;
    return this.#hasAgent;
  }

  reset(why: string): void {
    this.simHost.record(why);
    this.simHost.powerOff();
    this.simHost.at(this.#draw.between(1_000, 9_000), () => this.simHost.start());
  }

  /** Builds the product's executor of operations around `work`, for one process of the agent. */
  executor(work: Work, host: WorkHost): Executor {
    const p = this.#ports(host);
    const rollout = {
      open: () => NodeRollout.open(p),
      wakesFor: `node-system/${p.node}`,
      hasUnfinished: async () => isOpen(this.note),
    };
    return new Executor(work, this.simHost.disk.view ?? emptyView, { ...p, kinds: { rollout } });
  }

  #run(order: RolloutOrder): void {
    this.running = order.system.id;
    this.#hasStarted = true;
    this.#parts.onTrial(this, order);
  }

  #watchdog({ system }: RolloutOrder): void {
    if (this.running !== system.id || this.confirmed === system.id) return;
    this.#parts.scene.count("watchdogResets");
    this.reset("is reset by the trial's watchdog");
  }

  #losesPower(): void {
    this.running = this.confirmed;
    this.hangsSince = null;
    this.#timers.clear();
    // After the faults all members must run.
    if (this.member === undefined || this.simHost.retired || !this.#parts.scene.hasFaults) return;
    this.#parts.scene.count("membersDown");
    this.member.crash("goes down with its host");
    this.member.isOn = false;
  }

  #ports(host: WorkHost): RolloutPorts {
    const { simHost } = this;
    const { world } = this.#parts.scene.cluster;
    const write: Write = async (change) => {
      let result: ReturnType<typeof change> | undefined;
      if (this.#maybeInterrupt()) return never;
      await host.write(() => (result = change()));
      return this.#maybeInterrupt() ? never : (result as ReturnType<typeof change>);
    };
    const driver = this.#driver(host, write);
    return {
      ...host,
      node: simHost.name,
      clock: { now: () => simHost.now() - this.#bootedAt, after: (ms, f) => host.clock.after(ms, f) },
      date: () => world.now,
      signal: new AbortController().signal,
      folder: {
        read: async <T>() => this.note as T | null,
        save: (_file, note) => write(() => void (this.note = note as Trial)),
      },
      control: {
        refusal: null,
        reboot: async () => simHost.at(simHost.now() + this.#draw.around(300), () => this.reset("reboots")),
      },
      driver: async () => driver,
      timer: this.#timer(),
      sessionFault: () => (simHost.agent?.session.member === null ? simHost.agent.session.fault : null),
      redial: () => simHost.agent?.redial(),
      hostFaults: async () =>
        this.fault === undefined || this.fault === "offline" ? [] : [`a unit of ${this.running} has failed`],
      probe: async () => undefined,
      logsOf: async (boot) => [{ title: "journal", text: `of ${boot}` }],
    };
  }

  /** Draws whether the host loses power or its agent is killed right now, and if so does it. The caller must then never return. */
  #maybeInterrupt(): boolean {
    const { simHost } = this;
    const { scene, plan } = this.#parts;
    if (!scene.hasFaults || !this.#draw.chance(plan.powerCuts / 2)) return false;
    scene.count(`cuts.${isOpen(this.note) ? this.note.phase : "idle"}`);
    if (this.#draw.chance(0.7)) this.reset("loses power in a step");
    else {
      simHost.record("is killed in a step");
      simHost.kill();
      simHost.at(simHost.now() + this.#draw.around(3_000), () => simHost.start());
    }
    return true;
  }

  #driver({ clock }: WorkHost, write: Write): SystemDriver {
    return {
      observe: async () => ({
        running: named(this.running),
        confirmed: named(this.confirmed),
        previous: this.#previous === null ? null : named(this.#previous),
        drift: [],
      }),
      check: async () => ({}),
      stage: async ({ system }, { signal }) => {
        await pause(clock, this.#draw.around(1_500), signal);
        if (this.#parts.systems.faultOn(this.simHost.label, system.id) === "corrupt")
          throw new Error("it does not have its digest");
        return write(() => ({}));
      },
      activate: (order) =>
        write(() => {
          this.#hasStarted = false;
          if (order.activation === "reboot") this.next = order;
          else this.#run(order);
          return order.activation === "reboot" ? "needs-reboot" : "switched";
        }),
      wayBack: async ({ activation }) => ({ words: [activation] }),
      confirm: ({ system }) =>
        write(() => {
          if (this.confirmed === system.id) return;
          this.#parts.onConfirm(this);
          this.#previous = this.confirmed;
          this.confirmed = system.id;
        }),
      revert: ({ activation }) =>
        write(() => {
          this.next = null;
          if (activation === "switch") this.running = this.confirmed;
          return this.running === this.confirmed ? "switched" : "needs-reboot";
        }),
      inspectTrial: async () => ({ started: this.#hasStarted, evidence: [] }),
    };
  }

  #timer(): TrialTimer {
    const { simHost } = this;
    const timers = this.#timers;
    const fire = (key: string): void => {
      if (timers.get(key) !== "armed") return;
      simHost.record("goes back by its timer");
      this.#parts.scene.count("timersFired");
      timers.set(key, "fired");
      this.running = this.confirmed;
    };
    return {
      async arm(key, { words }, ms) {
        if (timers.has(key) || words[0] === "reboot") return;
        timers.set(key, "armed");
        simHost.at(simHost.now() + ms, () => fire(key));
      },
      async disarm(key) {
        if (timers.get(key) === "armed") timers.set(key, "disarmed");
        return timers.get(key) !== "fired";
      },
      firing: async (key) => (timers.get(key) === "fired" ? "" : null),
      endCommands: async () => undefined,
    };
  }
}
