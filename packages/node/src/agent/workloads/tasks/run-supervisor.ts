/**
 * The steps of a task that may run: its record's stage is `launching` or `launched`. This file decides when the run is stopped, and with which
 * cause its exit is evaluated. The restart policy (`afterExit`) then turns exit and cause into the next phase.
 */
import { isDeepStrictEqual } from "node:util";
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import type { Observation, Task } from "../runtime/runtime.ts";
import type { CheckStatus } from "./health.ts";
import { firstStep, ifHooksAgree, isNewRunForbidden, type TaskHook } from "./hooks/hook.ts";
import { isReadyAtStart, watchAfterInit } from "./init-wait.ts";
import type { StopCause } from "./ports.ts";
import { afterExit, unknownExit } from "./restart-policy.ts";
import { watchRoles } from "./roles.ts";
import { causeToStop, isOrdered, leaseLost } from "./stop-cause.ts";
import type { Wanted } from "./supervision.ts";
import type { TaskContext } from "./task-context.ts";
import type { WatchedRun } from "./task-state.ts";

type Running = Extract<Observation, { readonly state: "running" }>;
type NotRunning = Exclude<Observation, Running>;

const nodeRestarted: StopCause = { why: "interrupted", message: "the node has restarted" };

export class RunSupervisor {
  readonly #context: TaskContext;
  readonly #hooks: readonly TaskHook[];

  constructor(context: TaskContext, hooks: readonly TaskHook[]) {
    this.#context = context;
    this.#hooks = hooks;
  }

  /**
   * Takes the first step that applies:
   * 1. A hook's `takeOver` step, for a launch that is no ordinary run yet. Such a launch must not be reported as running, checked or failed.
   * 2. Ask the runtime, if this process watches no run: after a start, after a stop, and in a new agent.
   * 3. Evaluate an exit. This comes before 4, so that a run which has ended by itself keeps its result.
   * 4. Stop the run, if there is a cause. This comes before 5 and 6, whose writes would hold a stop up on a full disk.
   * 5. Save since when the run is ready, or a change of its readiness.
   * 6. The hooks' `whileRunning` steps, while the view wants the task running.
   */
  step(task: Task, wanted: Wanted): Promise<void> | void {
    const { ports, state } = this.#context;
    const takeOver = firstStep(this.#hooks, (hook) => hook.takeOver?.(task, wanted));
    if (takeOver !== undefined) return takeOver();

    const { run, record } = state;
    if (run === null) return this.#askRuntime(task);
    if (run.exit !== undefined) return this.handleExit(task, run.exit, this.#deadmanCause(task));

    // A stop that has begun is finished for its first cause, whatever the view says by now.
    if (record.cause !== null) return this.#stop(task, run, record.cause);
    const cause = this.#findCause(task, wanted);
    if (cause !== null) return this.#beginStop(task, run, cause);

    if (run.liveness.kind === "alive" && record.readyAt === null) return state.save({ readyAt: ports.clock.now() });
    if (run.hasUnsavedReadiness) return this.#saveReadiness(run);

    if (typeof wanted === "string") return;
    const update = firstStep(this.#hooks, (hook) => hook.whileRunning?.(task, wanted));
    return update?.();
  }

  /**
   * Saves what the restart policy makes of an exit. The cause is the record's if it has one, else the lost lease if the run was fenced, else
   * `fallbackCause`. Without any cause the run has ended by itself, and only then can it have succeeded.
   */
  async handleExit(task: Task, exit: Exit, fallbackCause: StopCause | null): Promise<void> {
    const { ports, state, lease } = this.#context;
    const { boot, clock } = ports;
    const cause = state.record.cause ?? (lease.isFenced ? leaseLost : fallbackCause);
    for (const hook of this.#hooks) {
      const work = hook.beforeExitReport?.(task, exit, cause);
      if (work !== undefined) await work;
    }
    // The record is about to get this boot's id, so a time limit on an earlier boot's clock must go.
    if (state.record.boot !== boot && state.record.endsAt !== undefined) state.remember({ endsAt: null });
    const ended = { ...state.record, cause, boot };
    for (const hook of this.#hooks) Object.assign(ended, hook.onExit?.());
    await state.save(afterExit(ended, task, exit, clock.now()));
    state.run = null;
    lease.clearFence();
  }

  /** Takes over what the runtime has, after a start or a stop by this process or by an earlier one. */
  async #askRuntime(task: Task): Promise<void> {
    const runtime = await this.#context.ports.runtimeOf(task);
    const observation = await runtime.observe(task);
    return observation.state === "running" ? this.#adoptRun(task, observation) : this.#adoptEnd(task, observation);
  }

  #adoptRun(task: Task, { exited, unenforced }: Running): Promise<void> {
    const { ports, state, lease } = this.#context;
    const { startAt, readyAt, cause } = state.record;
    state.wasSeenRunning = true;
    this.#watch(task, exited);
    lease.fenceIfLost();
    // A stored "running" is shown only once its run is watched, so the report can change here although the record does not.
    ports.onChange();
    // A run that is being stopped keeps the phase of its stop.
    if (cause === null) state.report({ phase: "running", message: "", unenforced });
    // A task is ready at its start if it has neither a check nor an init to wait for.
    return state.save({ stage: "launched", readyAt: isReadyAtStart(task.template) ? startAt : readyAt });
  }

  /** Nothing of the task runs, and this process has not heard the exit. */
  #adoptEnd(task: Task, observation: NotRunning): Promise<void> {
    const { ports, state } = this.#context;
    const { stage, boot, report, cause } = state.record;
    const hasRebooted = boot !== ports.boot;
    // A launch that never began is repeated. After a reboot, the runtime's "absent" does not prove that it never began.
    const hasNeverBegun = observation.state === "absent" && stage === "launching" && !hasRebooted;
    if (hasNeverBegun) return state.save({ stage: "idle", cause: null });

    // The runtime shows the exit of the run before until a start has begun. So an exit that equals the last one may be stale, and is no success.
    const mayBeStale =
      observation.state === "exited" && stage === "launching" && isDeepStrictEqual(observation.exit, report.exit);
    const isExitUnknown = observation.state === "absent" || (mayBeStale && observation.exit.code === 0);
    const exit = isExitUnknown ? unknownExit : observation.exit;
    // A job gets neither of the excuses below: it may have done its work, and must not do it twice.
    if (task.type === "job") return this.handleExit(task, exit, this.#deadmanCause(task));

    // The program may have obeyed a stop signal whose cause never reached the disk. Its exit with 0 is then no success.
    if (exit.code === 0) state.remember({ cause: cause ?? this.#findCause(task, state.wanted()) });
    // An interrupted task restarts at once, and that counts as no restart.
    const wasInterrupted = hasRebooted || mayBeStale;
    return this.handleExit(task, exit, wasInterrupted ? nodeRestarted : this.#deadmanCause(task));
  }

  /** Listens for the run's checks and its exit. The listeners note what they hear and wake the runner, so that only steps save and stop. */
  #watch(task: Task, exited: Promise<Exit>): void {
    const { ports, state, wake } = this.#context;
    const run: WatchedRun = { liveness: { kind: "unknown" }, hasUnsavedReadiness: false };
    state.run = run;
    const onVerdict = (fault: string | null): void => {
      run.liveness = fault === null ? { kind: "alive" } : { kind: "failed", why: fault };
      wake();
    };
    const onStatus = (status: CheckStatus): void => {
      run.checkStatus = status;
      run.hasUnsavedReadiness = task.template.readiness !== undefined;
      state.report(status);
      wake();
    };
    const isFailureExcused = (): boolean => {
      const wanted = state.wanted();
      return typeof wanted !== "string" && isNewRunForbidden(this.#hooks, wanted);
    };
    const stopHealthChecks = watchAfterInit(ports, task, state.record, onVerdict, onStatus, isFailureExcused);
    const stopRoleChecks = watchRoles(ports, task, (roles) => state.report({ roles }));
    run.stopChecks = () => {
      stopHealthChecks();
      stopRoleChecks();
    };
    const onExit = (exit: Exit): void => {
      run.exit = exit;
      run.stopChecks?.();
      wake();
    };
    void exited.then(onExit, () => onExit(unknownExit));
  }

  /**
   * The first cause that applies: an order to stop, the lost lease, a job's time limit, an ordered restart, an eviction, a failed health check.
   * Under "as-is" only the lease and the time limit stop a run.
   */
  #findCause(task: Task, wanted: Wanted): StopCause | null {
    const { state, lease } = this.#context;
    const { run } = state;
    return causeToStop(task, wanted, {
      lacksLease: lease.isFenced || lease.isLost(task),
      isOverdue: state.isOverdue(),
      eviction: run?.eviction,
      healthFault: run?.liveness.kind === "failed" ? run.liveness.why : undefined,
    });
  }

  /** The deadman knows which runs were ended for lack of a lease, also if the record does not say so. */
  #deadmanCause(task: Task): StopCause | null {
    return this.#context.ports.deadman?.hasEnded(task) === true ? leaseLost : null;
  }

  /** Stops the run for a new cause. Two kinds of stop can still be called off, and the cause is then not recorded. */
  #beginStop(task: Task, run: WatchedRun, cause: StopCause): Promise<void> | void {
    const stop = (): Promise<void> => this.#stop(task, run, cause);
    // An ordered restart must not stop a healthy run that could not start again. A run that has failed its check or is evicted stops anyway.
    const isHealthy = run.liveness.kind !== "failed" && run.eviction === undefined;
    if (cause.why === "rerun" && isHealthy) return ifHooksAgree(this.#hooks, (hook) => hook.mayRestart?.(task), stop);
    // An exit is heard late. A job that has ended by itself must keep its result, unless a stop or a restart was ordered.
    if (task.type === "job" && !isOrdered(cause)) return this.#stopIfStillRunning(task, run, cause);
    return stop();
  }

  /** If the run has ended, its exit wakes the next step. */
  async #stopIfStillRunning(task: Task, run: WatchedRun, cause: StopCause): Promise<void> {
    const runtime = await this.#context.ports.runtimeOf(task);
    const observation = await runtime.observe(task);
    if (observation.state === "running") await this.#stop(task, run, cause);
  }

  /** Stores the cause, lets the hooks work, and then signals. The cause is stored first, so that an exit with 0 is not taken for success. */
  async #stop(task: Task, run: WatchedRun, cause: StopCause): Promise<void> {
    const { ports, state, lease } = this.#context;
    run.stopChecks?.();
    state.remember({ cause });
    const endsForGood = cause.why === "ordered" || cause.why === "evicted";
    state.report({ phase: endsForGood ? "stopping" : "restarting", message: cause.message });
    // A failed write is ignored, because a full disk must not keep the task running.
    await ports.store.save(state.record).catch(() => undefined);
    const mustGiveUp = (): boolean => state.isClosed || run.exit !== undefined || lease.isLost(task);
    for (const hook of this.#hooks) {
      const work = hook.beforeStop?.(task, cause, mustGiveUp);
      if (work === undefined) continue;
      await work;
      // An agent that is ending leaves the task running. The next agent finds the cause, and begins the hooks again.
      if (state.isClosed) return;
    }
    await lease.stopInTime(task);
    // The next step asks the runtime for the exit.
    state.run = null;
    state.isStepDue = true;
  }

  /** The next agent begins with the stored health, and must not give traffic to an instance that is not ready. */
  #saveReadiness(run: WatchedRun): Promise<void> {
    run.hasUnsavedReadiness = false;
    return this.#context.state.save({});
  }
}
