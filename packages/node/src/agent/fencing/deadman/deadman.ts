/**
 * The agent's side of the deadman: it passes leases on, and keeps a deadman running while there are singletons. See
 * docs/internals/fencing.md.
 * A cover is a file that tells the deadman how to end one run of a singleton. The watchdog is a device that resets the machine unless the
 * deadman keeps feeding it.
 * Invariant: a singleton that needs the lease starts only under a cover, and at most `stopMs` after the lease's end it is dead or the
 * watchdog is fed no more. The leader starts it elsewhere on that promise alone, so keeping it must not depend on the agent or the data
 * disk.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Report } from "@aether/core/internal/cluster/agent/events";
import { needsLease } from "@aether/core/internal/workloads/spec/lease";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import type { AgentPorts } from "../../ports.ts";
import { Uncovered, type GuardOf } from "../../workloads/runtime/guard.ts";
import { endedWithoutLease, type Launcher } from "../../workloads/runtime/launcher.ts";
import { isAlive } from "../../workloads/runtime/processes.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { isLaunched, reasonOf } from "../../workloads/tasks/record.ts";
import type { Supervisor } from "../../workloads/tasks/supervisor.ts";
import { renderCoverScript } from "./cover.ts";
import { isOnTrial } from "../../../host/boot/trial-watchdogs.ts";
import { DeadmanProcess } from "./deadman-process.ts";
import { gateScript } from "./script.ts";
import { claimWatchdog, findWatchdog, type Watchdog } from "./watchdog.ts";

interface DeadmanOptions extends Pick<AgentPorts, "clock" | "log"> {
  readonly dataDir: string;
  /** AETHER_WATCHDOG. */
  readonly setting: string;
  readonly launcher: Launcher;
  readonly supervisor: () => Pick<Supervisor, "tasks" | "recordOf" | "startsUntil">;
}

const tendMs = 1_000;

export class Deadman {
  readonly #options: DeadmanOptions;
  readonly #process: DeadmanProcess;
  #watchdog: Watchdog | null = null;
  /**
   * Whether `#watchdog` has been chosen by this agent's setting. Until then it is the adopted one: singletons that run keep the watchdog
   * that they were started under.
   */
  #followsSetting = false;
  /** The watchdog was chosen while a system's trial had it, so it is chosen again when a deadman starts. */
  #isProvisional = false;
  /** The watchdog that the cluster counts on. */
  #promised: Report["watchdog"];
  /**
   * `until` is the end of the lease. `gap` is the end of the last lease that ran out before it was renewed; the deadman ends all runs that
   * began before it.
   */
  #lease = { until: 0, gap: 0 };
  readonly #queue = new OneAtATime();
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;
  #fault = "";

  constructor(options: DeadmanOptions) {
    this.#options = options;
    this.#process = new DeadmanProcess(options.dataDir);
  }

  /** Adopts what an earlier agent has left. */
  async open(storedUntil: number): Promise<void> {
    const [until = 0, gap = 0] = this.#process.read("lease").split(" ").map(Number);
    this.#lease = { until: Math.max(until, Math.floor(storedUntil)), gap };
    this.#watchdog = this.#process.watchdog;
    await this.#tend();
  }

  /** The deadman keeps running after this. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    await this.#queue.settle();
  }

  /** For the agent's receipt. */
  get report(): Pick<Report, "watchdog"> {
    return this.#watchdog === null ? {} : { watchdog: { timeoutMs: this.#watchdog.timeoutMs, virtual: this.#watchdog.virtual } };
  }

  /**
   * Passes a lease on to the deadman. Returns false if the lease does not count, because the cluster still relies on a better watchdog than
   * there is.
   */
  renew(leaseUntil: number, promised: Report["watchdog"]): boolean {
    this.#promised = promised;
    if (!this.#keepsPromise()) return false;
    const { until, gap } = this.#lease;
    if (Math.floor(leaseUntil) <= until) return true;
    this.#lease = { until: Math.floor(leaseUntil), gap: until <= this.#options.clock.now() ? until : gap };
    if (this.#process.exists) this.#attempt(() => this.#writeLease());
    return true;
  }

  /**
   * Makes sure that a deadman runs, and returns the gate for a singleton's start: shell commands that write its cover, and fail unless the
   * deadman is ready and the lease holds. Null for a task that needs no lease.
   */
  guardOf: GuardOf = async (id) => {
    const task = this.#options.supervisor().recordOf(id)?.task;
    if (!task || !needsLease(task.template)) return null;
    await this.#queue
      .run(() => this.#ensure())
      .catch((error: unknown) => {
        throw new Uncovered(`it waits for the node's deadman: ${reasonOf(error)}`);
      });
    return {
      endedFile: this.#endedFile(task),
      gate: (whereabouts) => {
        this.#uncover(id);
        const until = this.#keepsPromise() ? this.#options.supervisor().startsUntil(id) : 0;
        return gateScript(this.#process.path, id, renderCoverScript(task, whereabouts), until);
      },
    };
  };

  /** Records that the run is being ended for lack of a lease, so that the deadman does not ask it to stop a second time. */
  markEnded = ({ id }: Task): void => this.#attempt(() => this.#process.write(`${id}.ended`, ""));
  hasEnded = (task: Task): boolean => needsLease(task.template) && (existsSync(this.#endedFile(task)) || endedWithoutLease(task));

  /**
   * Runs once a second while the deadman's folder exists. It removes the covers of tasks that are over, keeps a deadman running for the
   * others, and dismisses it when there are none. Only after that is the watchdog chosen by the setting.
   */
  async #tend(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    await this.#queue
      .run(async () => {
        const launched = this.#launched();
        const ids = new Set(launched.map(({ id }) => id));
        for (const id of this.#process.covered) if (!ids.has(id)) this.#uncover(id);
        if (ids.size > 0 && (isAlive(this.#process.id) || this.#coverRunning(launched))) return this.#ensure();
        await this.#process.dismiss();
        this.#clearFault();
        if (this.#followsSetting || this.#process.exists) return;
        this.#followsSetting = true;
        await this.#choose(findWatchdog);
      })
      .catch((error: unknown) => this.#complain(error));
    if (this.#process.exists) this.#tendSoon();
  }

  async #choose(find: typeof findWatchdog): Promise<void> {
    const wasOnTrial = isOnTrial("/");
    this.#watchdog = await find(this.#options.setting, this.#options.log);
    this.#isProvisional = wasOnTrial;
  }

  #tendSoon(): void {
    if (!this.#isClosed) this.#timer ??= setTimeout(() => void this.#tend(), tendMs).unref();
  }

  /** Starts or replaces the deadman. One that is not ready is an error only while the lease holds. */
  async #ensure(): Promise<void> {
    if (this.#isClosed) throw new Error("the agent stops");
    if (this.#isProvisional && this.#process.id === null) await this.#choose(claimWatchdog);
    this.#tendSoon();
    this.#writeLease();
    if (!isAlive(this.#process.id)) {
      if (this.#process.id !== null) this.#options.log.warn("deadman-replaced", { pid: this.#process.id.pid });
      this.#coverRunning(this.#launched());
    }
    if (await this.#process.ensure(this.#watchdog)) this.#clearFault();
    else if (this.#lease.until > this.#options.clock.now())
      throw new Error(this.#watchdog === null ? "it does not answer" : `it cannot feed ${this.#watchdog.device}`);
  }

  /** Writes the covers that were deleted, and tells whether any of the tasks runs. */
  #coverRunning(tasks: readonly Task[]): boolean {
    let isAnyRunning = false;
    for (const task of tasks) {
      const { pid, start, ...whereabouts } = this.#options.launcher.locate(task);
      isAnyRunning ||= pid !== undefined || this.#options.launcher.runs(task);
      if (pid === undefined || this.#process.read(`${task.id}.cover`) !== "") continue;
      this.#process.write(
        `${task.id}.cover`,
        `${renderCoverScript(task, whereabouts)} since=${10 * start} start=${start} pid=${pid}\n`,
      );
    }
    return isAnyRunning;
  }

  #launched(): readonly Task[] {
    const supervisor = this.#options.supervisor();
    return supervisor.tasks.filter(({ id, template }) => {
      const record = supervisor.recordOf(id);
      return needsLease(template) && record !== undefined && isLaunched(record);
    });
  }

  /** Whether the watchdog is at least as good as the one that the cluster has recorded: no slower, and virtual only if that one is. */
  #keepsPromise(): boolean {
    const promised = this.#promised;
    const own = this.#watchdog;
    return promised === undefined || (own !== null && own.timeoutMs <= promised.timeoutMs && (promised.virtual || !own.virtual));
  }

  #writeLease(): void {
    const text = `${Math.max(1, this.#lease.until)} ${this.#lease.gap}\n`;
    if (this.#process.read("lease") !== text) this.#process.write("lease", text);
  }

  #uncover(id: string): void {
    for (const name of [`${id}.cover`, `${id}.ended`]) this.#process.remove(name);
  }

  #endedFile({ id }: Task): string {
    return join(this.#process.path, `${id}.ended`);
  }

  #attempt(act: () => void): void {
    try {
      act();
    } catch (error) {
      this.#complain(error);
    }
  }

  #clearFault(): void {
    if (this.#fault !== "") this.#options.log.info("deadman-unstuck", {});
    this.#fault = "";
  }

  #complain(error: unknown): void {
    if (reasonOf(error) !== this.#fault) this.#options.log.warn("deadman-stuck", { why: reasonOf(error) });
    this.#fault = reasonOf(error);
  }
}
