/** What a kind of operation does on the node. The executor calls it; a kind registers in handlers.ts. */
import type { Orders } from "../../ports.ts";

/** One step that the cluster has ordered. */
export interface Step<Order = unknown> {
  readonly operation: string;
  readonly step: string;
  readonly attempt: number;
  readonly order: Order;
}

/** The executor cuts `why` and `evidence` to what a receipt takes. It keeps the end of an evidence's text. */
export interface StepReport<Facts = unknown> {
  readonly why?: string;
  readonly progress?: { readonly done: number; readonly total: number };
  readonly facts?: Facts;
  readonly evidence?: readonly { readonly title: string; readonly text: string }[];
}

/** A step returns "working" when its process expects to end, as before a reboot. The next process gets the step again. */
export type StepResult<Facts = unknown> = StepReport<Facts> & { readonly outcome: "working" | "done" | "failed" };

export interface StepContext<Facts = unknown> {
  /** Aborted when the order is withdrawn or replaced, and when the agent stops. The next step starts once `run` has settled. */
  readonly signal: AbortSignal;
  /** Says how the step is going. The newest report is sent, at most every few seconds. */
  readonly report: (report: StepReport<Facts>) => void;
  /** The agent's newest orders: its view, and whether the node carries work. */
  readonly orders: () => Orders;
}

export interface StepHandler<Order = unknown, Facts = unknown> {
  /**
   * Called once in a process for each operation, step and attempt, one call at a time, and only for a view that a member has sent to this
   * process. After a restart of the agent the same step comes again, so what must not happen twice needs a note on the disk. A rejection
   * is the outcome "failed".
   */
  run(step: Step<Order>, context: StepContext<Facts>): Promise<StepResult<Facts>>;
}

/** What acts and reports without an order. `obey` gets only views that a member has sent to this process. */
export interface Reporter {
  obey(orders: Orders): void;
  /** Receipts, by thing. */
  readonly states: Readonly<Record<string, unknown>>;
}

/** A kind may also report by itself. */
export interface NodeKind extends StepHandler, Partial<Reporter> {}

/** A kind's code is loaded with its first order, unless one of the optional keys wants it earlier. */
export interface KindEntry {
  readonly open: () => Promise<NodeKind | Reporter>;
  /** A thing in the view, "noun/id". */
  readonly wakesFor?: string;
  /** Asked at the agent's start: whether an earlier process has left work that goes on without a member. */
  readonly hasUnfinished?: () => Promise<boolean>;
}
