/**
 * A task with `[peers]` (docs/internals/workloads.md). Before its first start it reports whether it has data, and waits until the leader
 * has admitted it. While it runs, it runs the hooks that the leader orders for other instances. A hook runs beside the steps, so that it holds
 * up no stop.
 */
import { isDeepStrictEqual } from "node:util";
import type { Admission } from "@aether/core/internal/workloads/placement/events";
import { needsPeerAddress } from "@aether/core/internal/workloads/spec/peers";
import type { NodeAssignment, Task } from "../../runtime/runtime.ts";
import type { TaskContext } from "../task-context.ts";
import type { Consent, Step, TaskHook } from "./hook.ts";

type Order = NonNullable<Admission["hook"]>;

const retryMs = 2_000;

export class PeersHook implements TaskHook {
  readonly #context: TaskContext;
  /** The hook that runs, or waits for its next attempt. */
  #attempt: { readonly order: Order; readonly cancel: () => void } | undefined;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  mayStart(task: Task): Consent {
    const { state } = this.#context;
    const wanted = state.wanted();
    if (task.template.peers === undefined || task.group !== undefined) return true;
    if (typeof wanted !== "string" && wanted.admission !== undefined) {
      state.report({ message: "" });
      return true;
    }
    return this.#askForAdmission(task);
  }

  whileRunning(task: Task, { admission }: NodeAssignment): Step | undefined {
    const order = this.#findDueOrder(task, admission?.hook);
    if (isDeepStrictEqual(order, this.#attempt?.order)) return undefined;
    return () => {
      this.close();
      if (order !== undefined) this.#begin(task, order);
      this.#context.wake();
    };
  }

  beforeStop(): undefined {
    this.close();
  }

  beforeExitReport(): undefined {
    this.close();
  }

  close(): void {
    this.#attempt?.cancel();
    this.#attempt = undefined;
  }

  /** The next view wakes the task. */
  async #askForAdmission(task: Task): Promise<boolean> {
    const { ports, state } = this.#context;
    const peerData = state.record.report.peerData ?? (await ports.resources.inspectPeerData?.(task)) ?? "none";
    // The name then resolves before the program starts. An address in the private network is reported with the start.
    const host = needsPeerAddress(task.template) && ports.linksOf?.(task) !== undefined ? "" : task.host;
    // A member with data is admitted at once. Only the leader knows whether another founds the group, joins it, or is merely updated.
    const message = peerData === "data" ? "" : "it waits for its turn to start";
    state.report({ peerData, host, message });
    return false;
  }

  /** Without a lease the order may be an old one, which another member has carried out. To repeat a `leave` could remove a new member. */
  #findDueOrder({ id }: Task, order: Order | undefined): Order | undefined {
    const { ports, node, state } = this.#context;
    if (order === undefined || node.startsUntil(id) <= ports.clock.now()) return undefined;
    return isDeepStrictEqual(state.record.report.peerHook, { ...order, fault: null }) ? undefined : order;
  }

  #begin(task: Task, order: Order): void {
    const { ports, state, wake } = this.#context;
    const { [order.kind]: command = [], hookTimeoutMs: timeoutMs = 0 } = task.template.peers ?? {};
    const over = new AbortController();
    let cancelRetry: (() => void) | undefined;
    const cancel = (): void => {
      over.abort();
      cancelRetry?.();
    };
    this.#attempt = { order, cancel };
    const endAttempt = (): void => {
      this.#attempt = undefined;
      wake();
    };
    const subject = ports.resources.withPeers?.(task, String(order.slot)) ?? task;
    const hook = { name: `${order.kind} for ${task.workload}.${order.slot}`, command, timeoutMs };
    void ports.runHook?.(subject, hook, over.signal).then((fault) => {
      if (over.signal.aborted) return;
      state.report({ peerHook: { ...order, fault } });
      if (fault === null) endAttempt();
      else cancelRetry = ports.clock.after(retryMs, endAttempt);
    });
  }
}
