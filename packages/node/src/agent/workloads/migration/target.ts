/** The node that a machine comes to. The task's runner starts QEMU paused, and continues it when the view has the new placement. */
import type { MigrationReceipt } from "@aether/core/internal/migration/vm/protocol";
import type { MachineRecord } from "@aether/core/internal/workloads/placement/machine-record";
import { isFinal } from "@aether/core/internal/workloads/placement/transitions";
import type { WebSocket } from "ws";
import type { Task } from "../runtime/runtime.ts";
import type { Accept } from "./ports.ts";
import { Side, type Decision } from "./side.ts";
import type { Purpose } from "./transport.ts";

/** The source may learn of the commit later, and would take a closed connection for a failure. */
const lingerMs = 2_000;

export class Target extends Side {
  readonly #connections = new AbortController();
  #accept: Accept | undefined;
  #pauseMs: number | undefined;

  /** A recovery may have lost the commit that this node has obeyed. */
  override get receipt(): MigrationReceipt | undefined {
    const task = this.record?.task;
    return this.isOpen && task && task.incoming === undefined ? { state: "resumed" } : super.receipt;
  }

  /** The source's record, once this node has continued that very guest. */
  get machine(): MachineRecord | undefined {
    return this.#pauseMs === undefined ? undefined : this.view?.machine;
  }

  /** A connection of the source that a member has relayed. */
  accept(ws: WebSocket, purpose: Purpose): void {
    if (this.#accept === undefined) throw new Error("it does not wait for the machine");
    this.#accept(ws, purpose);
  }

  protected async attempt(ended: AbortSignal): Promise<never> {
    if (this.ports.inherited.has(this.placement)) throw new Error("its agent has restarted");
    const task = await this.until(() => this.#launchedTask(), ended);
    const receiving = this.ports.driver.receive(task, {
      migration: this.id,
      view: await this.until(() => this.view, ended),
      signal: this.#connections.signal,
      onPrepared: (endpoint, accept) => {
        ended.throwIfAborted();
        this.#accept = accept;
        this.report({ state: "prepared", facts: endpoint });
      },
      onReceived: (digest) => {
        ended.throwIfAborted();
        this.report({ state: "received", ...(digest !== undefined && { digest }) });
      },
      onResumed: (pauseMs) => void (this.#pauseMs ??= pauseMs),
    });
    return Promise.race([receiving, this.until<never>(() => undefined, ended)]);
  }

  protected giveUp(): Promise<void> {
    this.#accept = undefined;
    if (this.view?.phase !== "committed") this.#connections.abort();
    return Promise.resolve();
  }

  protected async finish(decision: Decision): Promise<Omit<MigrationReceipt, "state">> {
    if (decision === "aborted")
      await this.dropVolumes((id, storage) => this.ports.driver.deleteIncomingVolume(id, storage, this.id));
    if (decision === "committed") await this.until(() => this.record?.task?.incoming === undefined);
    this.after(lingerMs, this.#connections.signal, () => this.#connections.abort());
    return this.#pauseMs === undefined ? {} : { pauseMs: this.#pauseMs };
  }

  override close(): Promise<void> {
    const closed = super.close();
    this.#connections.abort();
    return closed;
  }

  #launchedTask(): Task | undefined {
    const { task, stage, report } = this.record ?? {};
    if (report !== undefined && isFinal(report.phase)) throw new Error(report.message || "its task has ended");
    if (stage === "launched" && task) return task;
    if (report?.message && report.message !== super.receipt?.why) this.report({ state: "working", why: report.message });
    return undefined;
  }
}
