/** A model of one boot's deadman and watchdog. Both act as late as the proof of the lease allows, on the host's clock. */
import { stopMs } from "@aether/core/internal/cluster/agent-protocol/times";
import type { Report } from "@aether/core/internal/cluster/agent/events";
import type { SimHost } from "../cluster/agents/sim-host.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import { hold } from "../../checks/violation.ts";
import type { Programs } from "./programs.ts";

export type Watchdog = Report["watchdog"];

export class Deadman {
  /** On the host's clock. */
  leaseUntil = 0;
  /** A stuck deadman feeds the watchdog until the lease has run out, but kills nothing. */
  isStuck = false;
  /** Tasks whose latest run was ended for lack of a lease. */
  readonly ended = new Set<string>();
  readonly #scene: Scene;
  readonly #simHost: SimHost;
  readonly #programs: Programs;
  readonly #watchdog: Watchdog;

  constructor(scene: Scene, simHost: SimHost, programs: Programs, watchdog: Watchdog) {
    this.#scene = scene;
    this.#simHost = simHost;
    this.#programs = programs;
    this.#watchdog = watchdog;
  }

  renew(until: number): void {
    if (until <= this.leaseUntil) return;
    this.leaseUntil = until;
    this.#simHost.at(until + stopMs - 1, () => this.leaseUntil === until && this.#expire());
  }

  #expire(): void {
    const simHost = this.#simHost;
    const until = this.leaseUntil;
    if (this.#programs.leased.length === 0) return;
    const { cluster } = this.#scene;
    const couldAct = simHost.process?.paused === false && cluster.world.now > simHost.actsSince + stopMs;
    cluster.observe(() => hold(!couldAct, "a singleton ends with its lease", () => `${simHost.label} leaves it to the deadman`));
    if (!this.isStuck) {
      this.#scene.count("deadmanKills");
      for (const { id } of this.#programs.leased) this.ended.add(id);
      return this.#programs.killLeased();
    }
    if (this.#watchdog === undefined) return;
    simHost.at(simHost.now() + this.#watchdog.timeoutMs, () => {
      if (this.leaseUntil !== until || this.#programs.leased.length === 0) return;
      this.#scene.count("watchdogResets");
      simHost.record("is reset by its watchdog");
      simHost.powerOff();
      simHost.at(10_000, () => simHost.start());
    });
  }
}
