/**
 * The steps of a rollout on the node, for any driver (docs/internals/maintenance.md). The leader orders them one by one:
 * `check`, `stage`, `trial` (start the new system), `gate` (wait until it is healthy) and `confirm`, or `revert` after a failure.
 * `reboot` completes a trial that began without a drain.
 * Each step may be cut anywhere and given again, to the old system or to the new one. So each reads the note, a file in which the trial's
 * phase is written before its act, and asks the driver what runs before it does anything. The timer is a process that outlives the agent,
 * and brings back the old system unless the trial is confirmed in time.
 */
import { trustInView } from "@aether/core/internal/identity/signature/trust";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { RolloutFacts, RolloutOrder, RolloutStep } from "@aether/core/internal/maintenance/rollout/protocol";
import { pause } from "@aether/system/internal/wait";
import { ownView } from "../../link/view.ts";
import type { Step, StepContext, StepResult } from "../operation/handler.ts";
import type { Call, Observed, SystemDriver } from "./driver.ts";
import { findFault } from "./health-gate.ts";
import type { RolloutPorts } from "./ports.ts";
import { formatDrift } from "./system-report.ts";
import type { TrialNote } from "./trial-note.ts";
import { TrialWatch } from "./trial-watch.ts";

type Result = StepResult<RolloutFacts>;

const pollMs = 1_000;
const done: Result = { outcome: "done" };
const failed = (why: string): Result => ({ outcome: "failed", why });

/** `seen`: what the driver observed after the step, if it could. */
export async function runStep(
  p: RolloutPorts,
  note: TrialNote,
  step: Step<RolloutOrder>,
  context: StepContext<RolloutFacts>,
): Promise<Result & { readonly seen?: Observed | undefined }> {
  const { system } = step.order;
  // The agent does not control its host: it could not reboot it, and the system may be another agent's, or a developer's.
  if (p.control.refusal !== null) return { ...failed(p.control.refusal), facts: { runs: "old" } };
  const driver = await p.driver(system.driver);
  const steps = new Steps(p, note, driver, step, context);
  const result = await steps.run().catch((error: unknown) => steps.fail(error));
  const seen = await driver.observe(system).catch(() => undefined);
  return { ...result, seen, facts: { ...(seen && { runs: whatRuns(seen, system.id) }), ...result.facts } };
}

function whatRuns({ running, confirmed, needsRepair }: Observed, id: string): NonNullable<RolloutFacts["runs"]> {
  if (running.id !== id) return "old";
  if (confirmed.id !== id) return "trial";
  return needsRepair === true ? "old" : "new";
}

class Steps {
  readonly #ports: RolloutPorts;
  readonly #note: TrialNote;
  readonly #driver: SystemDriver;
  readonly #step: Step<RolloutOrder>;
  readonly #order: RolloutOrder;
  readonly #context: StepContext<RolloutFacts>;
  readonly #call: Call;
  readonly #watch: TrialWatch;

  constructor(
    ports: RolloutPorts,
    note: TrialNote,
    driver: SystemDriver,
    step: Step<RolloutOrder>,
    context: StepContext<RolloutFacts>,
  ) {
    this.#context = context;
    this.#order = step.order;
    this.#step = step;
    this.#driver = driver;
    this.#note = note;
    this.#ports = ports;
    this.#call = {
      signal: context.signal,
      progress: (bytes, total) => context.report({ progress: { done: bytes, total } }),
      waits: (why) => context.report({ why }),
      trust: () => trustInView(context.orders().view.things),
      view: () => context.orders().view,
    };
    this.#watch = new TrialWatch(ports, note, driver);
  }

  async run(): Promise<Result> {
    const steps: Record<RolloutStep, () => Promise<Result>> = {
      check: () => this.#prepare("check"),
      stage: () => this.#prepare("stage"),
      trial: () => this.#trial(),
      reboot: () => (this.#hasBegun() ? this.#trial() : Promise.resolve(failed("it has no note of this trial"))),
      gate: () => this.#gate(),
      confirm: () => this.#confirm(),
      revert: () => this.#revert(),
    };
    const { step } = this.#step;
    return Object.hasOwn(steps, step) ? steps[step as RolloutStep]() : failed(`this agent does not know the step ${step}`);
  }

  async fail(error: unknown): Promise<Result> {
    this.#context.signal.throwIfAborted();
    const why = errorText(error);
    if (!this.#hasBegun() || ["check", "stage"].includes(this.#step.step)) return failed(why);
    // The first cause is the one that a person needs, and not that going back failed as well.
    const evidence = this.#step.step === "revert" ? await this.#watch.evidence() : await this.#watch.record(why);
    return { ...failed(why), evidence };
  }

  async #prepare(step: "check" | "stage"): Promise<Result> {
    const seen = await this.#observe();
    const drift = formatDrift(seen.drift);
    if (this.#isConfirmedRunning(seen)) return { ...done, facts: { needsReboot: false, fetchBytes: 0, drift } };
    if (await this.#watch.isArmed(seen))
      return failed(`its trial of ${seen.running.label} is not over; it goes back by itself, and can then take another`);
    return { ...done, facts: { ...(await this.#driver[step](this.#order, this.#call)), drift } };
  }

  async #trial(): Promise<Result> {
    if (!this.#hasBegun() || this.#note.trial?.attempt !== this.#step.attempt) await this.#begin();
    const { phase, boot } = this.#watch.trial;
    const isSameBoot = boot === this.#ports.boot;
    if (phase === "activating" && (isSameBoot || (await this.#mayActivateAgain()))) return this.#activate();
    if (phase === "rebooting" && isSameBoot) return this.#bootNewSystem();
    // Asked before `#failureIfLost`, so that a system which is healthy is also known to be the new one.
    const isHealthy = phase === "running" && (await findFault(this.#ports, this.#watch.trial, this.#context.signal)) === null;
    const failure = await this.#failureIfLost();
    this.#context.signal.throwIfAborted();
    if (failure !== null) return failure;
    await this.#watch.noteRunning();
    if (!isHealthy) return done;
    await this.#noteHealthy();
    return { ...done, facts: { isHealthy } };
  }

  /** A node that is changed in place still carries work. The cluster drains it, and then orders the step `reboot`. */
  async #bootNewSystem(): Promise<Result> {
    if (this.#order.inPlace === true && this.#step.step === "trial") return { ...done, facts: { needsReboot: true } };
    return this.#reboot("it reboots into the new system");
  }

  async #begin(): Promise<void> {
    const { operation, attempt, order } = this.#step;
    const { boot, clock, node } = this.#ports;
    // `carries` is false once the node is to run no workloads.
    while (order.inPlace !== true && ownView(this.#context.orders().view, node)?.carries !== false)
      await this.#wait("it waits to be drained");
    const seen = await this.#observe();
    const phase = this.#isConfirmedRunning(seen) ? "confirmed" : "activating";
    const began = { boot, beganAt: clock.now(), beganOn: this.#ports.date(), faultsBefore: await this.#ports.hostFaults() };
    this.#context.signal.throwIfAborted();
    await this.#note.begin({ operation, attempt, order, phase, from: seen.confirmed.id, ...began });
  }

  /**
   * Whether to try again after a power cut during the activation. A driver that can go back retries only if no code of the new system has
   * run, because that may be what took the host down. For a retry, the trial's time starts again in this boot.
   */
  async #mayActivateAgain(): Promise<boolean> {
    if ((await this.#observe()).running.id === this.#order.system.id) return false;
    if (this.#driver.noWayBack === undefined && (await this.#driver.inspectTrial(this.#order)).started !== false) return false;
    await this.#note.update({ boot: this.#ports.boot, beganAt: this.#ports.clock.now() });
    return true;
  }

  async #activate(): Promise<Result> {
    if (this.#order.activation === "switch") await this.#watch.armTimer();
    // The step may have been given again after the timer has gone back. The system must not be activated a second time then.
    if ((await this.#watch.firing(this.#context.signal)) !== null) return (await this.#failureIfLost()) ?? done;
    this.#ports.log.warn("trial", { operation: this.#step.operation, system: this.#order.system.id });
    if ((await this.#driver.activate(this.#order, this.#call)) === "needs-reboot") {
      this.#context.signal.throwIfAborted();
      await this.#note.update({ phase: "rebooting" });
      return this.#bootNewSystem();
    }
    // An open connection survives a system that lets no new one through. So even this step's receipt has to take a new one.
    this.#ports.redial();
    const failure = await this.#failureIfLost();
    if (failure !== null) return failure;
    await this.#watch.noteRunning();
    this.#watch.recordBeforeDeadline();
    return done;
  }

  async #gate(): Promise<Result> {
    if (!this.#hasBegun()) return failed("it has no note of this trial");
    if (this.#watch.trial.phase === "confirmed") return done;
    for (let tries = 0; ; tries++) {
      const fault = await findFault(this.#ports, this.#watch.trial, this.#context.signal);
      const isOver = fault === null || this.#watch.leftMs() <= 0;
      // Observing may read the whole system. Between the first try and the last, only the timer changes what runs.
      const mayBeLost = tries === 0 || isOver || (await this.#watch.firing(this.#context.signal)) !== null;
      const failure = mayBeLost ? await this.#failureIfLost() : null;
      this.#context.signal.throwIfAborted();
      if (failure !== null) return failure;
      if (fault === null) break;
      if (isOver) return { ...failed(fault), evidence: await this.#watch.record(fault) };
      if (fault !== this.#watch.trial.why) await this.#note.update({ why: fault });
      await this.#wait(fault, 2 * pollMs);
    }
    await this.#noteHealthy();
    return done;
  }

  async #confirm(): Promise<Result> {
    if (!this.#hasBegun()) return failed("it has no note of this trial");
    if (this.#watch.trial.phase === "confirmed") return done;
    const failure = await this.#failureIfLost();
    if (failure !== null) return failure;
    if (!["healthy", "confirming"].includes(this.#watch.trial.phase)) return failed("its trial has not passed the health gate");
    return (await this.#watch.commit()) ? done : ((await this.#failureIfLost()) ?? failed("it has gone back by itself"));
  }

  async #revert(): Promise<Result> {
    // There is nothing to undo if no trial has begun, or if the node ran this system before it.
    if (!this.#hasBegun() || this.#watch.trial.from === this.#order.system.id) return done;
    const { phase, revertBoot } = this.#watch.trial;
    if (phase === "confirmed" || (phase === "confirming" && this.#isConfirmedRunning(await this.#observe())))
      return failed("the new system is confirmed already");
    const lost = phase === "reverting" || phase === "rebooting" ? null : await this.#failureIfLost();
    const evidence = lost?.evidence ?? (await this.#watch.record());
    const told = { evidence, ...(lost?.why !== undefined && { why: lost.why }) };
    if (this.#driver.noWayBack !== undefined) {
      await this.#note.update({ phase: "over" });
      return { ...failed(this.#driver.noWayBack), evidence };
    }
    await this.#note.update({ phase: "reverting" });
    await this.#ports.timer.endCommands();
    if ((await this.#driver.revert(this.#order, this.#call)) === "needs-reboot") {
      // Never twice: a host that comes back in the new system would reboot for ever.
      if (revertBoot !== undefined && revertBoot !== this.#ports.boot)
        return { ...failed("a reboot has not brought the old system"), evidence };
      await this.#note.update({ revertBoot: this.#ports.boot });
      return { ...(await this.#reboot("it reboots into the old system")), evidence };
    }
    if ((await this.#observe()).running.id === this.#order.system.id) return { ...failed("the new system still runs"), evidence };
    // Disarm last: until here the timer was the way back, should this agent die.
    await this.#watch.disarmTimer();
    await this.#note.update({ phase: "over" });
    return { ...done, ...told };
  }

  /** The failure, with its evidence, if the new system no longer runs or its timer has fired. Otherwise null. */
  async #failureIfLost(): Promise<Result | null> {
    const why = await this.#watch.whyLost(this.#context.signal);
    return why === null ? null : { ...failed(why), evidence: await this.#watch.evidence() };
  }

  async #reboot(why: string): Promise<Result> {
    this.#ports.log.warn("rebooting", { operation: this.#step.operation });
    await this.#ports.control.reboot("system");
    return { outcome: "working", why };
  }

  #wait(why: string, ms = pollMs): Promise<void> {
    this.#context.report({ why });
    return pause(this.#ports.clock, ms, this.#context.signal);
  }

  #noteHealthy = () => this.#note.update({ phase: "healthy", why: "", evidence: [] });
  #observe = (): Promise<Observed> => this.#driver.observe(this.#order.system);
  #isConfirmedRunning = (seen: Observed): boolean => whatRuns(seen, this.#order.system.id) === "new";
  #hasBegun = (): boolean => this.#note.trial?.operation === this.#step.operation;
}
