/**
 * One started controller. It collects the controller's wake-ups, runs one pass (a call of `reconcile`) at a time, and repeats the wake-ups
 * of passes that failed. A sweep is a wake-up that tells the controller to check all rows, not only the changed ones.
 */
import type { Command } from "@aether/core/internal/kernel/command";
import type { Wakeup } from "@aether/core/internal/kernel/controller";
import type { Steps } from "@aether/core/internal/kernel/steps";
import { ChangeFeed, type Change } from "@aether/core/internal/kernel/subscriptions/change-feed";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { Clock } from "@aether/raft/internal/types";
import type { Answer, EventStore } from "@aether/store/internal/types";
import type { Log } from "../../base/process/log.ts";
import { Alarm } from "./alarm.ts";
import { BackOff } from "./back-off.ts";
import { CommandWindow, inFlightMax } from "./command-window.ts";
import type { NodeController, Reconciler } from "./controller.ts";
import { ControllerReads } from "./controller-reads.ts";
import { Slices } from "./slices.ts";

export interface WorkerParts {
  /** This member's name: the actor of all commands. */
  readonly node: string;
  readonly store: Pick<EventStore, "world" | "submit">;
  readonly timers: Clock;
  /** Cluster time, in Unix milliseconds. */
  readonly clock: { readonly now: () => number };
  readonly log: Log;
  /** Told what a controller threw, after it was logged. */
  readonly onError?: (error: unknown) => void;
  /** Told that a periodic sweep has found work, which a wake-up should have found earlier. */
  readonly onSweepFoundWork?: (controller: string, work: string) => void;
}

/** More changed things than this become a sweep. */
export const changedMax = 10_000;
const retryMs = [200, 10_000] as const;
/** Controllers set monotonic timers for times of the cluster's clock, so a pass can find work due shortly before its timer rings. */
const clockSlackMs = 100;

/** What a controller has not dealt with yet. */
class Backlog {
  readonly changed = new Set<string>();
  /** The nouns with a change that is not routine. */
  readonly nouns = new Set<string>();
  sweep = false;
  /** The periodic sweep is due. */
  audit = false;

  add(thing: string): void {
    if (this.changed.size < changedMax) this.changed.add(thing);
    else if (!this.changed.has(thing)) this.sweep = true;
  }

  merge(other: Backlog): void {
    this.sweep ||= other.sweep || other.audit;
    for (const noun of other.nouns) this.nouns.add(noun);
    for (const thing of other.changed) this.add(thing);
  }
}

export class Worker {
  readonly controller: NodeController;
  readonly #feed: ChangeFeed;
  readonly #reads: ControllerReads;
  readonly #parts: WorkerParts;
  readonly #reconciler: Reconciler;
  /** Submits the controller's commands in order, with a limit on how many are in flight. */
  readonly #window: CommandWindow;
  readonly #slices: Slices;
  /**
   * `asked`: the controller's own `wakeIn`. `pass`: a pass that waits for `#notBefore`. `retry`: the repetition of failed passes. `sweep`: a
   * sweep that a change has made necessary.
   */
  readonly #alarms: Readonly<Record<"asked" | "pass" | "retry" | "sweep", Alarm>>;
  readonly #backOff = new BackOff(...retryMs);
  #backlog = new Backlog();
  /** The backlog of failed passes, kept until the retry. */
  #failed: Backlog | null = null;
  /** Whether a wake-up has come since the last pass began, so that another must follow. */
  #woken = false;
  /** A pass is scheduled or running. */
  #busy = false;
  /** The earliest time of the next pass, by the controller's `gapMs` or the back-off after an error. */
  #notBefore = -Infinity;
  #active = true;
  /** The periodic sweep has found the controller idle, its passes have not ended, and nothing else has woken the controller since. */
  #isAudited = false;
  #hasReportedAudit = false;

  /** `feed`: the one to which the caller publishes all changes. Without it, the caller tells them to {@link changed}. */
  constructor(controller: NodeController, parts: WorkerParts, feed = new ChangeFeed(parts.store.world)) {
    this.controller = controller;
    this.#feed = feed;
    this.#parts = parts;
    const actor = { name: parts.node, role: "member" } as const;
    this.#slices = new Slices(parts.timers);
    const send = (command: Command, done: (answer: Answer) => void) =>
      parts.store.submit({ command, actor, request: null }, done);
    this.#window = new CommandWindow(send, inFlightMax, this.#slices);
    this.#alarms = {
      asked: new Alarm(parts.timers, () => this.wake()),
      pass: new Alarm(parts.timers, () => void this.#pass()),
      retry: new Alarm(parts.timers, () => this.#retry()),
      sweep: new Alarm(parts.timers, () => this.sweep()),
    };
    const wake = (): void => this.wake();
    const wakeIn = (ms: number): void => this.#alarms.asked.within(this.#active ? ms : Infinity);
    this.#reads = new ControllerReads({
      feed,
      wake,
      wakeIn,
      now: () => parts.timers.now(),
      onChange: (noun, change) => this.#onChange(noun, change),
    });
    this.#reconciler = controller.start({
      world: this.#reads.world,
      isActive: () => this.#active,
      wake,
      wakeIn,
      continuePass: () => this.#schedulePass(),
      submit: (command) => this.#submit(command),
      noteWork: (work) => {
        if (this.#isWorkOfAudit() || controller.auditsItself === true) this.#reportWork(work);
      },
    });
    this.sweep();
  }

  /** The nouns that the controller has read. */
  get nouns(): readonly string[] {
    return this.#reads.nouns;
  }

  changed(thing: string): void {
    this.#feed.publish(thing);
  }

  /** A sweep that should find no work. If the controller has work pending, it is an ordinary sweep. */
  audit(): void {
    const hasWork = this.#busy || this.#failed !== null || this.#alarms.sweep.isSet || this.#reads.hasWaitingSubjects;
    this.#backlog.audit = true;
    this.#schedulePass();
    this.#isAudited = !hasWork && this.controller.auditsItself !== true;
    this.#hasReportedAudit = false;
  }

  sweep(): void {
    this.#backlog.sweep = true;
    this.wake();
  }

  wake(): void {
    this.#isAudited = false;
    this.#schedulePass();
  }

  #schedulePass(): void {
    this.#woken = true;
    if (this.#busy || !this.#active) return;
    this.#busy = true;
    const waitMs = this.#notBefore - this.#parts.timers.now();
    if (waitMs > 0) this.#alarms.pass.within(waitMs);
    else this.#parts.timers.immediate(() => void this.#pass());
  }

  /** Takes effect at once; resolves when the controller's effects have ended. Never rejects. */
  async stop(): Promise<void> {
    this.#active = false;
    this.#window.close();
    this.#reads.stop();
    for (const alarm of Object.values(this.#alarms)) alarm.clear();
    try {
      await this.#reconciler.stop?.();
    } catch (error) {
      this.#report(error);
    }
  }

  #onChange(noun: string, { thing, isRoutine }: Change): void {
    if (isRoutine) return this.wake();
    if (this.controller.watchesLog !== true) this.#backlog.add(thing);
    this.#backlog.nouns.add(noun);
    this.wake();
  }

  async #pass(): Promise<void> {
    if (!this.#active) return;
    const { timers, clock } = this.#parts;
    const backlog = this.#backlog;
    this.#backlog = new Backlog();
    this.#woken = false;
    this.#notBefore = timers.now() + (this.controller.gapMs ?? 0);
    // The pass will do the work of the controller's own timer, which nobody has missed.
    if (this.#alarms.asked.isDueWithin(clockSlackMs)) this.#isAudited = false;
    const isSweep = backlog.sweep || backlog.audit;
    this.#reads.beginPass(isSweep);
    if (isSweep) this.#alarms.sweep.clear();
    try {
      const now = clock.now();
      const pass = this.#reconciler.reconcile(this.#wakeupFor(backlog, now), now);
      const commands = await ("next" in pass ? this.#runSteps(pass) : pass);
      if (!isSweep && this.#active) this.#alarms.sweep.within(this.#reads.sweepInMs(backlog.nouns));
      if (commands.length > 0 && !(await this.#submitAll(commands))) this.#keepForRetry(backlog);
      else if (this.#failed === null) this.#backOff.done();
    } catch (error) {
      this.#report(error);
      this.#keepForRetry(backlog);
      // A refusal concerns one thing, so new wake-ups do not wait for its retry. An error may concern every pass.
      this.#notBefore = Math.max(this.#notBefore, this.#backOff.until);
    }
    this.#busy = false;
    if (this.#woken) this.#schedulePass();
    else this.#isAudited = false;
  }

  async #runSteps(steps: Steps<readonly Command[]>): Promise<readonly Command[]> {
    while (this.#active) {
      const step = this.#slices.spend(() => steps.next());
      if (step.done === true) return step.value;
      if (this.#slices.isUsedUp) await this.#slices.next();
    }
    return [];
  }

  #wakeupFor({ changed, sweep, audit }: Backlog, now: number): Wakeup {
    const due = this.controller.watchesLog === true ? [] : this.#parts.store.world.due(now);
    return { changed, sweep: sweep || audit, ...(audit && !sweep && { isAudit: true }), due, subscriptions: this.#reads };
  }

  #submit(command: Command): Promise<Answer> {
    const answer = this.#window.submit(command);
    if (this.#isWorkOfAudit()) void this.#reportIfChanged(command, answer);
    return answer;
  }

  /** Until the sweep's pass begins, work can only be the end of something that an earlier pass has started. */
  #isWorkOfAudit(): boolean {
    return this.#isAudited && !this.#backlog.audit;
  }

  async #reportIfChanged(command: Command, pending: Promise<Answer>): Promise<void> {
    const answer = await pending;
    if (answer.ok && answer.changed) this.#reportWork(`${command.type} ${command.id}`);
  }

  #reportWork(work: string): void {
    if (this.#hasReportedAudit) return;
    this.#hasReportedAudit = true;
    this.#parts.log.warn("sweep-found-work", { controller: this.controller.name, work });
    this.#parts.onSweepFoundWork?.(this.controller.name, work);
  }

  /** Whether all were accepted. Logs one line however many were not. */
  async #submitAll(commands: readonly Command[]): Promise<boolean> {
    const answers = await Promise.all(commands.map((command) => this.#submit(command)));
    const refused = answers.flatMap((answer, at) => (answer.ok ? [] : [{ ...answer.rejection, command: commands[at] }]));
    if (refused[0] === undefined) return true;
    const { command, reason, message } = refused[0];
    const fields = { command: command?.type, id: command?.id, reason, message, refused: refused.length };
    if (this.#active) this.#parts.log.warn("command-refused", { ...fields, controller: this.controller.name });
    return false;
  }

  #keepForRetry(backlog: Backlog): void {
    if (!this.#active) return;
    this.#reads.keepForRetry();
    if (this.#failed !== null) return this.#failed.merge(backlog);
    const now = this.#parts.timers.now();
    this.#failed = backlog;
    this.#backOff.failed(now);
    this.#alarms.retry.within(this.#backOff.until - now);
  }

  #retry(): void {
    if (this.#failed !== null) this.#backlog.merge(this.#failed);
    this.#failed = null;
    this.#reads.retry();
    this.wake();
  }

  #report(error: unknown): void {
    const message = errorText(error);
    this.#parts.log.error("controller-failed", { controller: this.controller.name, message });
    this.#parts.onError?.(error);
  }
}
