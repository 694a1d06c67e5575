/** Keeps one log sink supplied, one batch at a time (docs/internals/monitoring.md). */
import { setTimeout as sleep } from "node:timers/promises";
import type { LogSinkReport } from "@aether/core/internal/cluster/agent/events";
import type { LogSinkRow } from "@aether/core/internal/monitoring/log-sink/state";
import type { SinkState } from "@aether/core/internal/monitoring/sink/limits";
import { countFailure, type SinkFailure } from "../../../host/sinks/attempts.ts";
import type { AgentPorts } from "../../ports.ts";
import { batchBytes, weighLine, type Backlog } from "./backlog.ts";
import { Sender, type SenderParts } from "./sender.ts";

export interface ShipmentParts extends SenderParts, Pick<AgentPorts, "log"> {
  /** The pause after a pass that has left nothing waiting. */
  readonly pollMs: number;
}

/** A shorter wait is not reported: each change of a report is an entry in the cluster's log. */
const graceMs = 30_000;
/** Batches grow back slowly after a sink has found one too large, because the cause may have been a single line. */
const batchGrowth = 1.05;
const gapReportMs = 86_400_000;

/** One revision of one sink. The backlog passes on to the next revision. */
export class Shipment {
  readonly row: LogSinkRow;
  readonly backlog: Backlog;
  readonly #name: string;
  readonly #parts: ShipmentParts;
  readonly #sender: Sender;
  readonly #stopped = new AbortController();
  readonly #running: Promise<void>;
  #batchBytes = batchBytes;
  #failure: SinkFailure | null = null;
  /** The first fault of this trouble. The report keeps it, so that a sink with changing faults writes no entries. */
  #fault: string | null = null;

  constructor(parts: ShipmentParts, name: string, row: LogSinkRow, backlog: Backlog) {
    this.#parts = parts;
    this.#name = name;
    this.row = row;
    this.backlog = backlog;
    this.#sender = new Sender(parts, row.spec.target);
    this.#running = this.#run();
  }

  /** Undefined while all is well. */
  get report(): LogSinkReport | undefined {
    const state = this.#state();
    const { gapAtMs } = this.backlog;
    const hasGap = gapAtMs !== null && Date.now() - gapAtMs < gapReportMs;
    if (state === "current" && !hasGap) return undefined;
    return { name: this.#name, created: this.row.created, state, fault: state === "current" ? null : this.#fault, hasGap };
  }

  check(): Promise<void> {
    return this.#sender.check(this.#stopped.signal);
  }

  stop(): Promise<void> {
    this.#stopped.abort();
    return this.#running;
  }

  #state(): SinkState {
    const waitedMs = Date.now() - (this.backlog.waitingSinceMs ?? Infinity);
    if (waitedMs >= this.row.spec.maxLagMs) return "lagging";
    return waitedMs >= graceMs ? "behind" : "current";
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      const pauseMs = await this.#pass();
      await sleep(pauseMs, undefined, { signal, ref: false }).catch(() => undefined);
    }
  }

  async #sendBatch(): Promise<void> {
    const batch = await this.backlog.nextBatch(this.#batchBytes);
    if (batch.length === 0) return;
    const delivery = await this.#sender.send(batch, this.#stopped.signal);
    if (delivery === "too-large") {
      const sentBytes = batch.flatMap(({ lines }) => lines).reduce((sum, line) => sum + weighLine(line), 0);
      this.#batchBytes = Math.min(this.#batchBytes, sentBytes) / 2;
      return;
    }
    if (delivery === "refused") this.backlog.noteGap();
    this.backlog.acknowledge(batch);
    this.#batchBytes = Math.min(batchBytes, batchGrowth * this.#batchBytes);
  }

  /** Returns the pause before the next pass. */
  async #pass(): Promise<number> {
    const { log, pollMs } = this.#parts;
    const sink = this.#name;
    try {
      await this.#sendBatch();
    } catch (error) {
      if (this.#stopped.signal.aborted) return 0;
      const now = performance.now();
      this.#failure = countFailure(this.#failure, error, now);
      if (this.#failure.count === 1) log.warn("log-sink-failed", { sink, why: this.#failure.text });
      this.#fault ??= this.#failure.text;
      // Chance keeps the nodes from all coming at once to a sink that has returned.
      return (this.#failure.retryAt - now) * (0.5 + Math.random() / 2);
    }
    if (this.#failure !== null) log.info("log-sink-works", { sink });
    this.#failure = null;
    if (this.backlog.waitingSinceMs !== null) return 0;
    this.#fault = null;
    return pollMs;
  }
}
