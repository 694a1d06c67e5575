/**
 * What the parts of one task's runner share. The record changes in three ways:
 * - `save` writes the change to the disk first. A crash cannot take back what was saved, so a final phase is always saved;
 * - `report` shows the change to the cluster at once, without a write;
 * - `remember` changes only this process's copy.
 * The next `save` also stores all that was reported or remembered before it.
 */
import { isDeepStrictEqual } from "node:util";
import type { Exit, PlacementReport } from "@aether/core/internal/workloads/placement/report";
import type { CheckStatus } from "./health.ts";
import type { StopCause, TaskRecord, WorkPorts } from "./ports.ts";
import type { Supervision, Wanted } from "./supervision.ts";
import { updateReport } from "./record.ts";

/** What the checks, or the end of `[init]`, have shown of a run. */
export type Liveness =
  | { readonly kind: "unknown" }
  | { readonly kind: "alive" }
  | { readonly kind: "failed"; readonly why: string };

/** What this process has heard of a run that it watches. None of it is stored, and the steps act on it. */
export interface WatchedRun {
  liveness: Liveness;
  /** The readiness has changed since the record was saved for it. */
  hasUnsavedReadiness: boolean;
  checkStatus?: CheckStatus;
  /** Why the node evicts the task. */
  eviction?: StopCause;
  exit?: Exit;
  stopChecks?: () => void;
}

export class TaskState {
  /** Null while the task is down, and from a start or a stop until the next step has asked the runtime. */
  run: WatchedRun | null = null;
  /** This process has seen some run of the task. */
  wasSeenRunning = false;
  isStepDue = false;
  /** The agent is ending, or the task is deleted. No further step begins. */
  isClosed = false;
  readonly #ports: WorkPorts;
  readonly #node: Supervision;
  #record: TaskRecord;

  constructor(ports: WorkPorts, node: Supervision, record: TaskRecord) {
    this.#ports = ports;
    this.#node = node;
    this.#record = record;
  }

  get record(): TaskRecord {
    return this.#record;
  }

  wanted(): Wanted {
    return this.#node.wanted(this.#record.id);
  }

  /** The changes count only once they are stored: a write that fails changes nothing. A save makes the next step due. */
  async save(changes: Partial<TaskRecord>, reported: Partial<PlacementReport> = changes.report ?? {}): Promise<void> {
    await this.#ports.store.save({ ...this.#record, ...changes, report: this.#reportWith(reported) });
    // A check may have changed the report during the write, so `reported` is applied to the report as it is now.
    this.#record = { ...this.#record, ...changes, report: this.#record.report };
    this.report(reported);
    this.isStepDue = true;
  }

  report(reported: Partial<PlacementReport>): void {
    const { id, report: before } = this.#record;
    const report = this.#reportWith(reported);
    if (isDeepStrictEqual(report, before)) return;
    this.#record = { ...this.#record, report };
    if (report.phase !== before.phase) this.#ports.log.info(`task-${report.phase}`, { task: id, why: report.message });
    this.#ports.onChange();
  }

  /** A member below level 9 would refuse a whole receipt that has a `cause`. */
  #reportWith(reported: Partial<PlacementReport>): PlacementReport {
    const { cause: _cause, ...untagged } = reported;
    return updateReport(this.#record.report, this.#node.tagsCauses() ? reported : untagged);
  }

  remember(changes: Partial<Omit<TaskRecord, "report">>): void {
    this.#record = { ...this.#record, ...changes };
  }

  /** What is left of a job's time limit. Null: no limit is counting. A limit of an earlier boot is void, because that clock is gone. */
  timeLeftMs(): number | null {
    const { endsAt, boot } = this.#record;
    if (typeof endsAt !== "number" || boot !== this.#ports.boot) return null;
    return endsAt - this.#ports.clock.now();
  }

  isOverdue(): boolean {
    const leftMs = this.timeLeftMs();
    return leftMs !== null && leftMs <= 0;
  }
}
