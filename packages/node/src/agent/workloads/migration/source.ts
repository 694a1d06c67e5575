/**
 * The node that a machine leaves.
 * Invariant: a guest that was sent completely continues here only when a settled view says that this very migration is aborted.
 */
import type { MigrationReceipt } from "@aether/core/internal/migration/vm/protocol";
import type { Task } from "../runtime/runtime.ts";
import { Side, type Decision } from "./side.ts";

const reportEveryMs = 3_000;
/** Beyond the limit of pause: how long the guest may stand still for the rest of its state and the commit, before the source gives up. */
const switchoverMs = 15_000;
/** With less of its lease left, the node has missed a heartbeat's confirmation. */
const leaseLeftMsMin = 5_000;

export class Source extends Side {
  #route: MigrationReceipt["route"];

  protected async attempt(ended: AbortSignal): Promise<never> {
    if (this.#touchedTask() !== undefined) throw new Error("its agent has restarted");
    // A node that has just booted gets its first lease after half a minute. A transfer before that would fail at the switchover.
    const view = await this.until(() => this.view?.phase === "transferring" && this.orders.leaseUntil > 0 && this.view, ended);
    const task = await this.#awaitTurn(ended);
    const { driver, clock } = this.ports;
    const late = new AbortController();
    const [blocker] = await driver.findBlockers(task);
    if (blocker !== undefined) throw new Error(blocker);
    const signal = AbortSignal.any([ended, late.signal]);
    driver.writeNote(task, this.id);
    let reportAt = clock.now();
    const sending = driver.send(task, {
      migration: this.id,
      view,
      signal,
      onRoute: (route) => void (this.#route = route),
      onProgress: (progress) => {
        // A receipt at the end would compete with the commit, inside the guest's pause.
        if (clock.now() < reportAt) return;
        reportAt = clock.now() + reportEveryMs;
        this.report({ state: "working", progress, ...(this.#route && { route: this.#route }) });
      },
      onSwitchover: () => {
        // Once all is sent, only the log can let the guest run again.
        if (this.orders.leaseUntil - this.ports.clock.now() < leaseLeftMsMin)
          throw new Error("the node has no contact with a leader");
        const waitMs = view.limits.pauseMs + switchoverMs;
        const giveUp = (): void => late.abort(new Error(`the guest has stood still for ${waitMs / 1_000} s without a commit`));
        this.after(waitMs, signal, giveUp);
      },
      onChecksum: (digest) => this.report({ state: "working", digest }),
    });
    return sending.catch((error: unknown) => {
      signal.throwIfAborted();
      throw error;
    });
  }

  protected async giveUp(): Promise<void> {
    const task = this.#touchedTask();
    if (task !== undefined && this.view?.phase !== "committed") await this.ports.driver.cancelSending(task);
  }

  protected async finish(decision: Decision): Promise<Omit<MigrationReceipt, "state">> {
    const { driver } = this.ports;
    if (decision !== "committed") await this.#takeBack(decision);
    else if (this.view?.limits.keepMs) await this.dropVolumes((id, storage) => driver.closeVolume(id, storage, this.id));
    else await this.dropVolumes((id, storage) => driver.deleteVolume(id, storage));
    return this.#route === undefined ? {} : { route: this.#route };
  }

  protected override get mayFinish(): boolean {
    return super.mayFinish && this.view?.keepsCopy !== true;
  }

  async #takeBack(decision: Decision): Promise<void> {
    const { driver } = this.ports;
    const touched = this.#touchedTask();
    if (touched !== undefined && (await driver.cancelSending(touched))) {
      if (decision !== "aborted") return this.ports.abandon(this.placement);
      await driver.continueGuest(touched);
    }
    const task = this.record?.task;
    if (task && driver.readNote(task) === this.id) driver.writeNote(task, "");
  }

  /** The running task, once an earlier migration of it has been undone. */
  #awaitTurn(signal: AbortSignal): Promise<Task> {
    return this.until(() => {
      const task = this.record?.task;
      if (!task || !this.ports.driver.runs(task)) throw new Error("the machine does not run");
      return this.ports.driver.readNote(task) === "" && task;
    }, signal);
  }

  #touchedTask(): Task | undefined {
    const task = this.record?.task;
    return task && this.ports.driver.runs(task) && this.ports.driver.readNote(task) === this.id ? task : undefined;
  }
}
