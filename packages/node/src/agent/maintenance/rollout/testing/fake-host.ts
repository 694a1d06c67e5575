/** A host in memory, with the shipped executor and steps on a fake driver. Its firmware, watchdog and timer act as the real ones do. */
import type { Trust } from "@aether/core/internal/identity/signature/trust";
import type { OrderReceipt, OrderView } from "@aether/core/internal/maintenance/operation/agent-order";
import type { RolloutFacts, RolloutOrder, SystemReport } from "@aether/core/internal/maintenance/rollout/protocol";
import { emptyView } from "../../../link/view.ts";
import type { AgentClock, Work } from "../../../ports.ts";
import { Executor } from "../../operation/executor.ts";
import type { SystemDriver } from "../driver.ts";
import { NodeRollout } from "../node-rollout.ts";
import type { RolloutPorts, TrialTimer } from "../ports.ts";
import { isOpen, trialFile, type Trial } from "../trial-note.ts";

const named = (id: string) => ({ id, label: id });
const idle: Work = { obey: () => undefined, observe: () => ({ running: [], states: {} }) };
const never = new Promise<never>(() => undefined);

export class FakeHost {
  running = "old";
  confirmed = "old";
  /** How the next trial boot goes. */
  trialBoot: "works" | "ignored" | "panics" = "works";
  refusal: string | null = null;
  noWayBack: string | undefined;
  sessionFault: string | null = null;
  /** By system. */
  faults: Record<string, readonly string[]> = {};
  probeFault: string | null = null;
  drift: readonly string[] = [];
  /** What was done to the host, in order. */
  readonly calls: string[] = [];
  /** The power fails at the start of this write, counted from 1. */
  cutAtWrite = Infinity;
  writes = 0;
  observations = 0;
  /** It waits for `boot`. */
  isDown = true;
  readonly #clock: AgentClock;
  readonly #files = new Map<string, unknown>();
  readonly #timers = new Map<string, { cancel: () => void; hasFired: boolean }>();
  #next: RolloutOrder | null = null;
  #hasStarted = false;
  #boots = 0;
  #bootedAt = 0;
  #stopWatchdog: () => void = () => undefined;
  #agent: { readonly executor: Executor; readonly stopping: AbortController } | undefined;

  constructor(clock: AgentClock) {
    this.#clock = clock;
  }

  get receipt(): OrderReceipt<RolloutFacts> | undefined {
    return this.#agent?.executor.observe().states["operation-target/op/a"] as OrderReceipt<RolloutFacts> | undefined;
  }

  get report(): SystemReport | undefined {
    return this.#agent?.executor.observe().states["node-system/a"] as SystemReport | undefined;
  }

  /** More things of its view. */
  things: object = {};
  /** What the driver was last given. */
  trust: Trust | undefined;

  /** As a view from a member. */
  give(order: OrderView<RolloutOrder>, carries = false): void {
    const things = { "agent/a": { carries }, "operation-target/op/a": order, "node-system/a": { desired: order.order.system } };
    this.#agent?.executor.obey({
      view: { ...emptyView, things: { ...this.things, ...things } },
      carries,
      settled: true,
      leaseUntil: 0,
    });
  }

  boot(): void {
    this.powerOff();
    const trial = this.trialBoot === "ignored" ? null : this.#next;
    this.#hasStarted ||= trial !== null;
    this.#next = null;
    this.isDown = false;
    this.#bootedAt = this.#clock.now();
    this.#boots += 1;
    this.running = trial !== null && this.trialBoot === "works" ? trial.system.id : this.confirmed;
    if (this.running !== this.confirmed && trial?.rollback === true)
      this.#stopWatchdog = this.#clock.after(trial.confirmWithinMs, () => this.powerOff());
    this.startAgent();
  }

  powerOff(): void {
    this.stopAgent();
    this.#stopWatchdog();
    for (const { cancel } of this.#timers.values()) cancel();
    this.#timers.clear();
    this.isDown = true;
  }

  stopAgent(): void {
    this.#agent?.stopping.abort();
    this.#agent = undefined;
  }

  startAgent(): void {
    this.stopAgent();
    const stopping = new AbortController();
    const p = this.#ports(stopping.signal);
    const rollout = { open: () => NodeRollout.open(p), hasUnfinished: async () => isOpen(await p.folder.read<Trial>(trialFile)) };
    this.#agent = { executor: new Executor(idle, emptyView, { ...p, kinds: { rollout } }), stopping };
  }

  #ports(signal: AbortSignal): RolloutPorts {
    /** A process that has ended changes nothing any more. */
    const write = async <T>(change: () => T): Promise<T> => {
      if (!signal.aborted && ++this.writes === this.cutAtWrite) this.powerOff();
      return signal.aborted ? never : change();
    };
    const driver = this.#driver(write);
    return {
      node: "a",
      boot: `boot-${this.#boots}`,
      clock: { now: () => this.#clock.now() - this.#bootedAt, after: (ms, f) => this.#clock.after(ms, f) },
      date: () => this.#clock.now(),
      log: { info: () => undefined, warn: () => undefined },
      signal,
      folder: {
        read: async <T>(file: string) => (this.#files.get(file) as T | undefined) ?? null,
        save: (file, content) => write(() => void this.#files.set(file, content)),
      },
      control: { refusal: this.refusal, reboot: () => write(() => void (this.calls.push("reboot") && this.powerOff())) },
      driver: async () => driver,
      timer: this.#timer(write),
      sessionFault: () => this.sessionFault,
      redial: () => void this.calls.push("redial"),
      hostFaults: async () => this.faults[this.running] ?? [],
      probe: async () => (this.probeFault === null ? undefined : Promise.reject(new Error(this.probeFault))),
      logsOf: async (boot) => [{ title: "journal", text: `of ${boot}` }],
      onChange: () => undefined,
    };
  }

  #driver(write: <T>(change: () => T) => Promise<T>): SystemDriver {
    const call = <T>(name: string, change: () => T): Promise<T> => write(() => (this.calls.push(name), change()));
    return {
      ...(this.noWayBack !== undefined && { noWayBack: this.noWayBack }),
      observe: async () => {
        this.observations += 1;
        return { running: named(this.running), confirmed: named(this.confirmed), previous: null, drift: this.drift };
      },
      check: async (_order, { trust }) => ((this.trust = trust?.()), { fetchBytes: 7 }),
      stage: () => call("stage", () => ({})),
      activate: (order) =>
        call("activate", () => {
          const switches = order.activation === "switch";
          this.#hasStarted = switches;
          if (switches) this.running = order.system.id;
          else this.#next = order;
          return switches ? "switched" : "needs-reboot";
        }),
      wayBack: async () => ({ words: ["back"] }),
      confirm: ({ system }) =>
        call("confirm", () => {
          this.confirmed = system.id;
          this.#stopWatchdog();
        }),
      revert: ({ activation }) =>
        call("revert", () => {
          this.#next = null;
          if (activation === "switch") this.running = this.confirmed;
          return this.running === this.confirmed ? "switched" : "needs-reboot";
        }),
      inspectTrial: async () => ({ started: this.#hasStarted, evidence: [] }),
    };
  }

  #timer(write: <T>(change: () => T) => Promise<T>): TrialTimer {
    return {
      arm: (key, _, ms) =>
        write(() => {
          if (this.#timers.has(key)) return;
          const fire = (): void => {
            timer.hasFired = true;
            this.running = this.confirmed;
          };
          const timer = { hasFired: false, cancel: this.#clock.after(ms, fire) };
          this.#timers.set(key, timer);
        }),
      disarm: (key) =>
        write(() => {
          this.#timers.get(key)?.cancel();
          return this.#timers.get(key)?.hasFired !== true;
        }),
      firing: async (key) => (this.#timers.get(key)?.hasFired === true ? "" : null),
      endCommands: async () => undefined,
    };
  }
}
