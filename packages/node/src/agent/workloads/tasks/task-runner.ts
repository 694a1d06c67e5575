/** Takes one placement from its stored record to what is wanted, one step at a time. Each step can be repeated. */
import { isDeepStrictEqual } from "node:util";
import { killAfterMs } from "@aether/core/internal/cluster/agent-protocol/times";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { Exit, PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { isFinal } from "@aether/core/internal/workloads/placement/transitions";
import { needsLease } from "@aether/core/internal/workloads/spec/lease";
import { Uncovered } from "../runtime/guard.ts";
import type { Observation, Task } from "../runtime/runtime.ts";
import { arrivedTask, isOutgoing, isStartable, superviseIncoming } from "./arrival.ts";
import { AttachedDisks } from "./attached-disks.ts";
import type { CheckStatus } from "./health.ts";
import { isReadyAtStart, watchAfterInit } from "./init-wait.ts";
import type { StopCause, TaskRecord, WorkPorts } from "./ports.ts";
import { isLaunched, reasonOf } from "./record.ts";
import { afterExit, timeoutText, unknownExit } from "./restart-policy.ts";
import { SecretWait } from "./secret-wait.ts";
import { causeToStop, isOrdered, leaseLost } from "./stop-cause.ts";
import type { Supervision, Wanted } from "./supervision.ts";

export const retryMs = 5_000;
const uncoveredRetryMs = 1_000;

export class TaskRunner {
  readonly #ports: WorkPorts;
  readonly #node: Supervision;
  readonly #secrets: SecretWait;
  readonly #disks: AttachedDisks;
  #record: TaskRecord;
  /** The run that this process has seen running. */
  #run: {
    exit?: Exit;
    verdict?: string | null;
    status?: CheckStatus;
    isUnsaved?: boolean;
    eviction?: string;
    unwatch?: () => void;
  } | null = null;
  #preparing: AbortController | null = null;
  #stepping: Promise<void> | null = null;
  #cancelTimer: (() => void) | undefined;
  #cancelTimeout: (() => void) | undefined;
  #isDue = false;
  #isClosed = false;
  #isFenced = false;
  #wasSeenRunning = false;
  #fault = "";

  constructor(ports: WorkPorts, node: Supervision, record: TaskRecord) {
    this.#ports = ports;
    this.#node = node;
    this.#record = record;
    this.#disks = new AttachedDisks(ports, node, this, (changes, reported) => this.#save(changes, reported));
    this.#secrets = new SecretWait(ports, (why, retryInMs) => {
      this.#updateReport({ message: `it waits for its secrets: ${why}` });
      this.#wakeAfter(retryInMs);
    });
  }

  get record(): TaskRecord {
    return this.#record;
  }

  /** Null while a stored record has not been compared with what runs. */
  get report(): PlacementReport | null {
    return this.#record.report.phase === "running" && this.#run === null ? null : this.#record.report;
  }

  wake(): void {
    if (typeof this.#wanted() === "string") this.#preparing?.abort();
    this.#fence();
    this.#isDue = true;
    this.#stepping ??= Promise.resolve().then(() => this.#steps());
  }

  evict(message: string): void {
    if (this.#run !== null) this.#run.eviction = message;
    this.wake();
  }

  /** The task goes on. Resolves after the step under way. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#preparing?.abort();
    await this.#stepping;
    this.#cancelTimer?.();
    this.#cancelTimeout?.();
    this.#disks.close();
    this.#run?.unwatch?.();
  }

  async #steps(): Promise<void> {
    while (this.#isDue && !this.#isClosed) {
      this.#isDue = false;
      try {
        await this.#step();
        if (this.#fault === "" || this.#isDue) continue;
        this.#ports.log.info("task-unstuck", { task: this.#record.id });
        this.#fault = "";
      } catch (error) {
        if (reasonOf(error) !== this.#fault) this.#ports.log.warn("task-stuck", { task: this.#record.id, why: reasonOf(error) });
        this.#fault = reasonOf(error);
        if (!isFinal(this.#record.report.phase)) this.#updateReport({ message: this.#fault });
        this.#wakeAfter(retryMs);
      }
    }
    this.#stepping = null;
    this.#cancelTimeout?.();
    const leftMs = this.#isClosed || isFinal(this.#record.report.phase) ? Infinity : this.#leftMs();
    if (leftMs > 0 && leftMs < Infinity) this.#cancelTimeout = this.#ports.clock.after(Math.ceil(leftMs), () => this.wake());
  }

  #step(): Promise<void> | void {
    const { id, task, stage, report, boot, startAt } = this.#record;
    const wanted = this.#wanted();
    if (task?.incoming !== undefined && isLaunched(this.#record)) return this.#awaitArrival(task, wanted);
    if (task !== null && isLaunched(this.#record)) return this.#supervise(task, wanted);
    if (wanted === "as-is") return;
    if (isFinal(report.phase)) return this.#release(wanted);
    if (typeof wanted === "string") return this.#save({}, { phase: "stopped", message: "" });
    if (wanted.isOutgoing === true) return this.#updateReport({ message: "it waits for the end of its migration" });
    if (task?.incoming !== undefined && wanted.incoming === undefined) return this.#save({ task: arrivedTask(task, wanted) });
    if (task !== null && this.#disks.isDue(task, wanted)) return this.#disks.followWhileDown(task, wanted);
    if (this.#node.isBlocked(id, wanted)) return this.#updateReport({ message: "it waits for an earlier placement to end" });
    const doubt = this.#wasSeenRunning ? undefined : this.#node.copyDoubt?.(wanted);
    if (doubt !== undefined) return this.#updateReport({ message: doubt });
    if (task === null || stage === "new") return this.#prepare(wanted);
    const { run, dueAt } = wanted;
    if (run !== task.run)
      return this.#save({ task: { ...task, run, dueAt }, restartsInRow: 0, startAt: 0, endsAt: null }, { run });
    if (this.#leftMs() <= 0) return this.#save({}, { phase: "failed", message: timeoutText(task) });
    if (this.#awaitsLease(task)) return this.#updateReport({ message: "it waits for the node's lease" });
    if (boot === this.#ports.boot && startAt > this.#ports.clock.now()) return this.#wakeAfter(startAt - this.#ports.clock.now());
    const service = this.#ports.resources.awaitedService?.(task);
    if (service !== undefined) {
      this.#updateReport({ message: `it waits for a healthy instance of ${service}` });
      return this.#wakeAfter(1_000);
    }
    const start = () => this.#node.starts.run(() => this.#start(task));
    return this.#ports.secrets === undefined
      ? start()
      : this.#secrets.has(task, "any").then((has) => (has ? start() : undefined));
  }

  async #prepare(assignment: Assignment): Promise<void> {
    const { signal } = (this.#preparing = new AbortController());
    // A plain command has nothing to load or to undo, so it waits neither behind images nor for the disk.
    const isPlain = assignment.template.kind === "process" && assignment.template.artifact === undefined;
    const prepare = async (): Promise<void> => {
      const task = await this.#ports.resources.acquire(this.#record.id, assignment, signal);
      this.#record = { ...this.#record, task };
      this.#updateReport({ run: task.run });
      if (!isPlain) await this.#save({});
      await (await this.#ports.runtimeOf(task)).prepare(task, signal);
      this.#record = { ...this.#record, stage: "idle" };
      this.#isDue = true;
    };
    try {
      await (isPlain ? this.#node.starts : this.#node.preparations).run(prepare, signal);
    } catch (error) {
      if (!signal.aborted) await this.#refuse(assignment, reasonOf(error));
    } finally {
      this.#preparing = null;
    }
  }

  async #start(prepared: Task): Promise<void> {
    const { resources, boot, clock } = this.#ports;
    const runtime = await this.#ports.runtimeOf(prepared);
    const mayStart = (): boolean => !this.#isClosed && isStartable(this.#wanted()) && !this.#awaitsLease(prepared);
    if (!mayStart()) return;
    try {
      const task = await resources.renew(prepared);
      const inputs = await resources.inputsOf(task);
      const ports = Object.entries(task.ports).map(([name, port]) => ({ name, port }));
      const health = isReadyAtStart(task.template) ? "unchecked" : "unknown";
      const { timeoutMs } = task.template;
      const limit = timeoutMs === undefined ? {} : { endsAt: clock.now() + Math.min(timeoutMs, this.#leftMs()) };
      await this.#save({ task, stage: "launching", boot, startAt: clock.now(), ...limit }, { host: task.host, ports, health });
      if (!mayStart()) return await this.#save({ stage: "idle" });
      this.#isFenced = false;
      await runtime.start(task, inputs);
      this.#record = { ...this.#record, stage: "launched" };
    } catch (error) {
      await runtime.stop(prepared, 0);
      const message = reasonOf(error);
      const { exit } = this.#record.report;
      if (error instanceof Uncovered) await this.#save({ stage: "idle", startAt: clock.now() + uncoveredRetryMs }, { message });
      else if (isLaunched(this.#record) && this.#lacksLease(prepared)) await this.#handleExit(prepared, unknownExit, leaseLost);
      else if (exit === null) await this.#refuse(prepared, message, { stage: "idle" });
      else await this.#handleExit(prepared, exit, { why: "unhealthy", message });
    }
  }

  async #refuse(assignment: Assignment, message: string, changes: Partial<TaskRecord> = {}): Promise<void> {
    const warn = (error: unknown): void =>
      this.#ports.log.warn("volume-not-deleted", { task: this.#record.id, why: reasonOf(error) });
    await this.#ports.resources.discardNewVolumes?.(assignment).catch(warn);
    await this.#save(changes, { phase: "refused", message });
  }

  async #awaitArrival(task: Task, wanted: Wanted): Promise<void> {
    const changes = await superviseIncoming(this.#ports, this.#record, task, wanted, () => !this.#awaitsLease(task));
    if (changes !== null) await this.#save(changes);
  }

  async #supervise(task: Task, wanted: Wanted): Promise<void> {
    const run = this.#run;
    if (run === null) return this.#adopt(task, await (await this.#ports.runtimeOf(task)).observe(task));
    if (run.exit !== undefined) return this.#handleExit(task, run.exit, this.#deadmanCause(task));
    const cause = this.#record.cause ?? this.#causeToStop(task, wanted);
    // A restart must bring the new values, and must not stop what could not start again.
    const isHealthy = this.#record.cause === null && typeof run.verdict !== "string" && run.eviction === undefined;
    if (cause?.why === "rerun" && isHealthy && this.#ports.secrets !== undefined && !(await this.#secrets.has(task, "newest")))
      return;
    if (cause !== null) {
      // An exit is heard late. A job that has ended by itself must keep its result; its exit wakes the next step.
      const mayBeDone = task.type === "job" && this.#record.cause === null && !isOrdered(cause);
      if (mayBeDone && (await (await this.#ports.runtimeOf(task)).observe(task)).state !== "running") return;
      run.unwatch?.();
      this.#record = { ...this.#record, cause };
      this.#updateReport({
        phase: cause.why === "ordered" || cause.why === "evicted" ? "stopping" : "restarting",
        message: cause.message,
      });
      // A full disk must not keep it running.
      await this.#ports.store.save(this.#record).catch(() => undefined);
      if (this.#ports.resources.drain !== undefined && isOrdered(cause)) {
        await this.#ports.resources.drain(task, () => this.#isClosed || run.exit !== undefined || this.#lacksLease(task));
        // The next agent finds the cause, and drains on.
        if (this.#isClosed) return;
      }
      await this.#stop(task);
      this.#run = null;
      this.#isDue = true;
    } else if (run.verdict === null && this.#record.readyAt === null) await this.#save({ readyAt: this.#ports.clock.now() });
    else if (run.isUnsaved === true) {
      // The next agent begins with the stored health, and must not give traffic to an instance that is not ready.
      run.isUnsaved = false;
      await this.#save({});
    } else if (typeof wanted !== "string" && this.#disks.isDue(task, wanted)) await this.#disks.follow(task, wanted);
    else if (typeof wanted !== "string" && wanted.secretsChanged !== undefined) await this.#reload(task, wanted.secretsChanged);
  }

  /** Rewrites its files, then signals it. One that is not ready may have no handler for the signal yet. */
  async #reload(task: Task, { at, signal }: NonNullable<Assignment["secretsChanged"]>): Promise<void> {
    if (this.#record.secretsAt === at || this.#record.readyAt === null || !(await this.#secrets.has(task, "newest"))) return;
    const rewrite = (await this.#ports.secrets?.rewriteOf(task)) ?? null;
    if (rewrite !== null) await this.#save({ owesSignal: true }).then(rewrite);
    if (this.#record.owesSignal === true) {
      (await this.#ports.runtimeOf(task)).signal?.(task, signal);
      this.#ports.log.info("task-signalled", { task: task.id, signal });
    }
    await this.#save({ secretsAt: at, owesSignal: false }, { message: this.#run?.status?.message ?? "" });
  }

  #causeToStop(task: Task, wanted: Wanted): StopCause | null {
    const lacksLease = this.#isFenced || this.#lacksLease(task);
    return causeToStop(task, wanted, { ...this.#run, lacksLease, isOverdue: this.#leftMs() <= 0 });
  }

  /** Takes over what the runtime has, after a start or a stop of this process or of an earlier one. */
  #adopt(task: Task, seen: Observation): Promise<void> {
    const { stage, boot, report, startAt, readyAt, cause } = this.#record;
    if (seen.state === "running") {
      this.#wasSeenRunning = true;
      this.#watch(task, seen.exited);
      this.#fence();
      this.#ports.onChange();
      if (cause === null) this.#updateReport({ phase: "running", message: "", unenforced: seen.unenforced });
      return this.#save({ stage: "launched", readyAt: isReadyAtStart(task.template) ? startAt : readyAt });
    }
    const hasBooted = boot !== this.#ports.boot;
    if (seen.state === "absent" && stage === "launching" && !hasBooted) return this.#save({ stage: "idle", cause: null });
    // The runtime shows the exit of the run before until a start has begun.
    const isStale = seen.state === "exited" && stage === "launching" && isDeepStrictEqual(seen.exit, report.exit);
    const exit = seen.state === "absent" || (isStale && seen.exit.code === 0) ? unknownExit : seen.exit;
    // It may have obeyed a signal whose cause never reached the disk.
    if (task.type !== "job" && exit.code === 0)
      this.#record = { ...this.#record, cause: cause ?? this.#causeToStop(task, this.#wanted()) };
    const isInterrupted = task.type !== "job" && (hasBooted || isStale);
    return this.#handleExit(
      task,
      exit,
      isInterrupted ? { why: "interrupted", message: "the node has restarted" } : this.#deadmanCause(task),
    );
  }

  #deadmanCause(task: Task): StopCause | null {
    return this.#ports.deadman?.hasEnded(task) === true ? leaseLost : null;
  }

  #watch(task: Task, exited: Promise<Exit>): void {
    this.#run = {};
    const run = this.#run;
    const onVerdict = (verdict: string | null): void => {
      run.verdict = verdict;
      this.wake();
    };
    const onStatus = (status: CheckStatus): void => {
      run.status = status;
      run.isUnsaved = task.template.readiness !== undefined;
      this.#updateReport(status);
      this.wake();
    };
    run.unwatch = watchAfterInit(this.#ports, task, this.#record, onVerdict, onStatus, () => isOutgoing(this.#wanted()));
    const onExit = (exit: Exit): void => {
      run.exit = exit;
      run.unwatch?.();
      this.wake();
    };
    void exited.then(onExit, () => onExit(unknownExit));
  }

  async #handleExit(task: Task, exit: Exit, otherCause: StopCause | null): Promise<void> {
    const { boot, clock } = this.#ports;
    const cause = this.#record.cause ?? (this.#isFenced ? leaseLost : otherCause);
    // A time of an earlier boot means nothing.
    if (this.#record.boot !== boot && this.#record.endsAt !== undefined) this.#record = { ...this.#record, endsAt: null };
    await this.#save(
      afterExit({ ...this.#record, cause, boot, ...(this.#record.owesSignal && { owesSignal: false }) }, task, exit, clock.now()),
    );
    this.#run = null;
    this.#isFenced = false;
  }

  /** Stops a singleton that has lost its lease. It runs outside the steps, which may be waiting for a disk or for a long grace period. */
  #fence(): void {
    const { task } = this.#record;
    if (task === null || this.#isClosed || this.#isFenced || !isLaunched(this.#record) || !this.#lacksLease(task)) return;
    const stopIfRunning = async (): Promise<void> => {
      const { state } = await (await this.#ports.runtimeOf(task)).observe(task);
      if (state !== "running" || this.#isFenced || !this.#lacksLease(task)) return;
      this.#isFenced = true;
      await this.#stop(task);
    };
    stopIfRunning().catch((error: unknown) =>
      this.#ports.log.warn("task-stuck", { task: task.id, why: (this.#fault = reasonOf(error)) }),
    );
  }

  async #stop(task: Task): Promise<void> {
    const runtime = await this.#ports.runtimeOf(task);
    if (this.#lacksLease(task)) this.#ports.deadman?.markEnded(task);
    const leftMs = this.#lacksLease(task) ? this.#node.leaseUntil() + killAfterMs - this.#ports.clock.now() : Infinity;
    await runtime.stop(task, Math.max(0, Math.min(task.template.stop.graceMs, leftMs)));
  }

  async #release(wanted: Wanted): Promise<void> {
    const { id, task } = this.#record;
    if (task !== null) {
      await (await this.#ports.runtimeOf(task)).remove(task);
      await this.#ports.resources.release(id, task);
      await this.#save({ task: null, paths: this.#ports.resources.pathsOf?.(task) ?? [] });
      this.#node.onReleased();
    } else if (wanted === "deleted") {
      await this.#ports.resources.release(id);
      await this.#ports.store.delete(id);
      this.#isClosed = true;
      this.#node.onDeleted(id);
    }
  }

  /** The changes count only once they are stored. */
  async #save(changes: Partial<TaskRecord>, reported: Partial<PlacementReport> = changes.report ?? {}): Promise<void> {
    await this.#ports.store.save({ ...this.#record, ...changes, report: { ...this.#record.report, ...reported } });
    this.#record = { ...this.#record, ...changes, report: this.#record.report };
    this.#updateReport(reported);
    this.#isDue = true;
  }

  #updateReport(reported: Partial<PlacementReport>): void {
    const { id, report: before } = this.#record;
    const report = { ...before, ...reported };
    if (isDeepStrictEqual(report, before)) return;
    this.#record = { ...this.#record, report };
    if (report.phase !== before.phase) this.#ports.log.info(`task-${report.phase}`, { task: id, why: report.message });
    this.#ports.onChange();
  }

  #wakeAfter(ms: number): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#ports.clock.after(ms, () => this.wake());
  }

  /** The time that is left of a job's time limit. */
  #leftMs(): number {
    const { endsAt, boot } = this.#record;
    return typeof endsAt === "number" && boot === this.#ports.boot ? endsAt - this.#ports.clock.now() : Infinity;
  }

  #wanted(): Wanted {
    return this.#node.wanted(this.#record.id);
  }

  #awaitsLease({ id, template }: Task): boolean {
    // A singleton that runs on when cut off needs any lease of this process, even an ended one: that shows that it was not fenced before.
    if (template.singleton && template.whenCutOff === "run") return !this.#wasSeenRunning && this.#node.startsUntil(id) === 0;
    return needsLease(template) && this.#node.startsUntil(id) <= this.#ports.clock.now();
  }

  #lacksLease({ template }: Task): boolean {
    return needsLease(template) && this.#node.leaseUntil() <= this.#ports.clock.now();
  }
}
