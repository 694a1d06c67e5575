/**
 * Wraps a node's work, and adds the steps of operations to it. An order in the view names one step. The executor gives that step to the
 * handler of its kind, such as `rollout`, and reports the result in a receipt. It runs one step at a time, and does no I/O of its own.
 */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { OrderReceipt, OrderView } from "@aether/core/internal/maintenance/operation/agent-order";
import { ordersInView } from "@aether/core/internal/maintenance/operation/view-key";
import type { AgentPorts, Orders, View, Work } from "../../ports.ts";
import { boundResult } from "./bounds.ts";
import type { KindEntry, NodeKind, Reporter, StepReport, StepResult } from "./handler.ts";

export interface ExecutorPorts extends Pick<AgentPorts, "clock" | "log"> {
  readonly kinds: Readonly<Record<string, KindEntry>>;
  /** Aborted when the agent stops. */
  readonly signal: AbortSignal;
  readonly onChange: () => void;
}

interface Run {
  readonly thing: string;
  readonly order: OrderView;
  readonly withdrawn: AbortController;
  receipt?: OrderReceipt;
}

/** The shortest pause between two reports of a step's progress. Each becomes an entry in the cluster's log. */
export const reportEveryMs = 3_000;

export class Executor implements Work {
  readonly #work: Work;
  readonly #ports: ExecutorPorts;
  readonly #stored: View;
  /** Kinds are loaded at their first use. This has those that are loaded or loading, by name, and `#kinds` those that are loaded. */
  readonly #opening = new Map<string, Promise<NodeKind | Reporter>>();
  readonly #kinds: Partial<Reporter>[] = [];
  #orders: Orders | undefined;
  #run: Run | undefined;
  #queue = Promise.resolve();

  /** `stored`: the view from the disk. An order in it may have been withdrawn, so nothing is done before a member has sent a current view. */
  constructor(work: Work, stored: View, ports: ExecutorPorts) {
    this.#work = work;
    this.#stored = stored;
    this.#ports = ports;
    for (const [name, { hasUnfinished }] of Object.entries(ports.kinds))
      hasUnfinished?.()
        .then((has) => has && this.#wake(name))
        .catch((error: unknown) => this.#warn(name, error));
  }

  obey(orders: Orders): void {
    this.#work.obey(orders);
    if (orders.view === this.#stored || orders.view === this.#orders?.view) return;
    this.#orders = orders;
    const { things } = orders.view;
    for (const kind of this.#kinds) kind.obey?.(orders);
    for (const [name, { wakesFor = "" }] of Object.entries(this.#ports.kinds))
      if (Object.hasOwn(things, wakesFor)) this.#wake(name);
    const [id, order] = ordersInView.entries(orders.view)[0] ?? [];
    const thing = id === undefined ? undefined : ordersInView.key(id);
    if (this.#run !== undefined && order !== undefined && isSameStep(this.#run.order, order)) return;
    this.#run?.withdrawn.abort(new Error("its order was withdrawn"));
    this.#run = undefined;
    if (thing === undefined || order === undefined || !orders.settled) return;
    const run: Run = (this.#run = { thing, order, withdrawn: new AbortController() });
    // The step starts only when the withdrawn one has ended.
    this.#queue = this.#queue.then(() => this.#execute(run, orders));
  }

  observe(): ReturnType<Work["observe"]> {
    const seen = this.#work.observe();
    if (this.#run === undefined && this.#kinds.length === 0) return seen;
    const { thing = "", receipt } = this.#run ?? {};
    const own = Object.fromEntries(this.#kinds.flatMap(({ states = {} }) => Object.entries(states)));
    return { ...seen, states: { ...own, ...(receipt && { [thing]: receipt }), ...seen.states } };
  }

  async #execute(run: Run, orders: Orders): Promise<void> {
    const signal = AbortSignal.any([run.withdrawn.signal, this.#ports.signal]);
    const { operation, kind, step, attempt } = run.order;
    const send = (result: StepResult): void => {
      // A withdrawn step reports nothing. Nor does one that fails because the agent stops: the next process gets the step again.
      if (signal.aborted) return;
      run.receipt = { operation, step, attempt, ...boundResult(result) };
      this.#ports.onChange();
    };
    const reports = throttle(this.#ports, (report) => send({ ...report, outcome: "working" }));
    const result = await this.#open(kind)
      .then((handler) => {
        signal.throwIfAborted();
        if (!("run" in handler)) throw new Error(`${kind} is no kind of operation`);
        this.#ports.log.info("step", { operation, kind, step, attempt });
        return handler.run(run.order, { signal, report: reports.report, orders: () => this.#orders ?? orders });
      })
      .catch((error: unknown): StepResult => ({ outcome: "failed", why: errorText(error) }));
    reports.end();
    if (result.outcome === "failed" && !signal.aborted)
      this.#ports.log.warn("step-failed", { operation, step, why: result.why ?? "" });
    send(result);
  }

  /** Loads a kind without an order, so that it can finish earlier work or report by itself. */
  #wake(name: string): void {
    if (!this.#opening.has(name)) this.#open(name).catch((error: unknown) => this.#warn(name, error));
  }

  #open(name: string): Promise<NodeKind | Reporter> {
    const open = async (): Promise<NodeKind | Reporter> => {
      const entry = Object.hasOwn(this.#ports.kinds, name) ? this.#ports.kinds[name] : undefined;
      if (entry === undefined) throw new Error(`its agent does not know operations of the kind ${name}; upgrade it`);
      const kind = await entry.open();
      this.#kinds.push(kind);
      if (this.#orders !== undefined) kind.obey?.(this.#orders);
      return kind;
    };
    const opening = this.#opening.getOrInsertComputed(name, () => open());
    opening.catch(() => this.#opening.delete(name));
    return opening;
  }

  #warn(kind: string, error: unknown): void {
    this.#ports.log.warn("operation-stuck", { kind, why: errorText(error) });
  }
}

const isSameStep = (a: OrderView, b: OrderView): boolean =>
  a.operation === b.operation && a.step === b.step && a.attempt === b.attempt;

/** The first report goes at once, and then the newest one after each pause. */
function throttle(
  { clock }: ExecutorPorts,
  send: (report: StepReport) => void,
): { report: (report: StepReport) => void; end: () => void } {
  let newest: StepReport | undefined = undefined;
  let cancel: (() => void) | undefined = undefined;
  let hasEnded: boolean = false;
  // `cancel` is set during a pause. A pause that ends without a new report starts no further one.
  const flush = (): void => {
    const due = newest;
    newest = undefined;
    cancel = due && clock.after(reportEveryMs, flush);
    if (due !== undefined) send(due);
  };
  return {
    report(report) {
      newest = report;
      if (cancel === undefined && !hasEnded) flush();
    },
    end() {
      hasEnded = true;
      cancel?.();
    },
  };
}
