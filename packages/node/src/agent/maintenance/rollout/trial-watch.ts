/**
 * Follows the trial that the note describes: whether it still runs, its time, its timer, and the evidence of its failure.
 * The note is a file that the old and the new system's agents share. In it, `boot` is the boot in which the trial was activated, and
 * `trialBoot` the newest one in which the new system was seen to run. The timer outlives the agent, and brings back the old system unless
 * the trial is confirmed in time.
 */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { Evidence } from "@aether/core/internal/maintenance/operation/agent-order";
import { pause } from "@aether/system/internal/wait";
import type { Observed, SystemDriver } from "./driver.ts";
import { findFault } from "./health-gate.ts";
import type { RolloutPorts } from "./ports.ts";
import { isOpen, type Trial, type TrialNote } from "./trial-note.ts";

/** The gate gives up this long before the timer or the watchdog, so that the new system can still say what is wrong with it. */
const marginMs = (confirmWithinMs: number): number => Math.min(30_000, confirmWithinMs / 5);

export class TrialWatch {
  readonly #ports: RolloutPorts;
  readonly #note: TrialNote;
  readonly #driver: SystemDriver;

  constructor(ports: RolloutPorts, note: TrialNote, driver: SystemDriver) {
    this.#ports = ports;
    this.#note = note;
    this.#driver = driver;
  }

  /** Use it only after a trial has begun. */
  get trial(): Trial {
    return this.#note.trial as Trial;
  }

  /** Takes up an open trial at the agent's start: finishes its confirmation, or arms its timer. It needs no member. */
  async resume(): Promise<void> {
    const { phase, order, boot } = this.trial;
    const isUnderWay = boot === this.#ports.boot && (phase === "activating" || phase === "rebooting");
    if (isUnderWay) return;
    const { running, confirmed } = await this.#driver.observe(order.system);
    if (running.id !== order.system.id) return;
    // The cluster has ordered the confirmation, and the timer may be disarmed already.
    if (phase === "confirming") return void (await this.commit());
    // A person has since made the new system the default, by hand.
    if (confirmed.id === running.id) return;
    await this.noteRunning();
    await this.armTimer();
    this.recordBeforeDeadline();
  }

  async noteRunning(): Promise<void> {
    const { phase, trialBoot } = this.trial;
    if (phase === "activating" || phase === "rebooting")
      await this.#note.update({ phase: "running", trialBoot: this.#ports.boot });
    else if (trialBoot !== this.#ports.boot) await this.#note.update({ trialBoot: this.#ports.boot });
  }

  /** Confirms the new system. Returns false if the timer has fired first. */
  async commit(): Promise<boolean> {
    await this.#note.update({ phase: "confirming" });
    if (!(await this.disarmTimer())) return false;
    await this.#driver.confirm(this.trial.order);
    await this.#note.update({ phase: "confirmed", evidence: [] });
    this.#ports.log.info("system-confirmed", { system: this.trial.order.system.id });
    return true;
  }

  /**
   * The time until the health gate gives up. The cluster's deadline includes the reboot, which only the wall clock can measure here. An
   * implausible reading of that clock is ignored.
   */
  leftMs(): number {
    const { order, boot, beganOn } = this.trial;
    const beforeBootMs = boot === this.#ports.boot ? 0 : this.#ports.date() - this.#ports.clock.now() - beganOn;
    const spentMs = beforeBootMs > 0 && beforeBootMs < order.confirmWithinMs ? beforeBootMs : 0;
    return this.#untilDeadlineMs() - spentMs - marginMs(order.confirmWithinMs);
  }

  async armTimer(): Promise<void> {
    const { order } = this.trial;
    if (!order.rollback || this.#driver.wayBack === undefined) return;
    await this.#ports.timer.arm(this.#key(), await this.#driver.wayBack(order), Math.max(0, this.#untilDeadlineMs()));
  }

  disarmTimer = (): Promise<boolean> => this.#ports.timer.disarm(this.#key());
  /** Null unless the timer has fired. Otherwise it waits for the command that goes back, and returns what that printed. */
  firing = (signal: AbortSignal): Promise<string | null> => this.#ports.timer.firing(this.#key(), signal);

  /** Whether the host is in a trial that a timer or a watchdog is going to end. A trial that is a minute past its deadline no longer counts. */
  async isArmed({ running, confirmed }: Observed): Promise<boolean> {
    const { trial } = this.#note;
    if (!isOpen(trial) || !trial.order.rollback || this.#driver.noWayBack !== undefined) return false;
    return running.id === trial.order.system.id && confirmed.id !== running.id && this.#untilDeadlineMs() > -60_000;
  }

  /** Explains why the trial has failed. Null while the new system runs and its timer has not fired. */
  async whyLost(signal: AbortSignal): Promise<string | null> {
    const hasFired = (await this.firing(signal)) !== null;
    const { order, boot, trialBoot, why = "" } = this.trial;
    const { running } = await this.#driver.observe(order.system);
    const isNew = running.id === order.system.id;
    if (isNew && !hasFired) return null;
    const cause = why === "" ? "" : `: ${why}`;
    if (isNew) return `it was not confirmed in time, and its timer could not bring back the old system${cause}`;
    if (hasFired) return `it was not confirmed in time, and went back to ${running.label} by itself${cause}`;
    if (this.#driver.noWayBack !== undefined || boot === this.#ports.boot)
      return `it runs ${running.label}, not the new system${cause}`;
    if (trialBoot !== undefined) return `it was reset before it was confirmed, and runs ${running.label} again${cause}`;
    const { started } = await this.#driver.inspectTrial(order);
    if (started === false)
      return `the new system never started: the firmware ignored the trial, or refused its kernel; it runs ${running.label}`;
    const how = started === true ? "began to boot, and failed" : "failed or was never booted";
    return `the new system ${how} before its agent started; it runs ${running.label} again`;
  }

  /** Keeps `why` and the logs for the old system. A disk that takes nothing must not keep the failure from being told. */
  async record(why?: string): Promise<readonly Evidence[]> {
    const evidence = await this.evidence();
    await this.#note.update({ evidence, ...(why !== undefined && { why }) }).catch(() => undefined);
    return evidence;
  }

  /**
   * An agent that reaches no member gets no step that could report the failure. So the cause is saved in the note, for the old system's
   * agent.
   */
  recordBeforeDeadline(): void {
    const { clock, signal, log } = this.#ports;
    const key = this.#key();
    const isWaiting = (): boolean => this.#key() === key && this.trial.phase === "running";
    const record = async (): Promise<void> => {
      await pause(clock, Math.max(0, this.leftMs()), signal);
      const fault = this.#ports.sessionFault();
      if (!isWaiting() || fault === null) return;
      await this.#note.update({ why: `its agent reached no member: ${fault}` });
      const more = await findFault(this.#ports, this.trial, signal);
      if (isWaiting()) await this.record(more === null ? undefined : `${this.trial.why}; ${more}`);
    };
    record().catch((error: unknown) => signal.aborted || log.warn("trial-not-noted", { why: errorText(error) }));
  }

  /** The logs that can be read now, merged by title with those that were saved in the note. */
  async evidence(): Promise<readonly Evidence[]> {
    const { order, boot, beganOn, trialBoot, evidence: kept = [] } = this.trial;
    const traces = await this.#driver.inspectTrial(order).catch(() => undefined);
    // The boot whose logs tell about the trial. If it is also the boot of the activation, only the logs since then count.
    const ofBoot = trialBoot ?? traces?.boot ?? (boot === this.#ports.boot ? boot : undefined);
    const logs =
      ofBoot === undefined ? [] : await this.#ports.logsOf(ofBoot, ofBoot === boot ? beganOn : undefined).catch(() => []);
    const wayBack = await this.firing(this.#ports.signal).catch(() => null);
    const found = [...(traces?.evidence ?? []), ...(wayBack ? [{ title: "going back", text: wayBack }] : []), ...logs];
    // Fresh logs win only during that boot. After a reboot its journal ends with the shutdown, which is not the cause.
    const isThatBoot = ofBoot === this.#ports.boot;
    const first = isThatBoot ? found : kept;
    const second = isThatBoot ? kept : found;
    return [...first, ...second.filter(({ title }) => first.every((one) => one.title !== title))];
  }

  /**
   * The time until the timer or watchdog ends the trial. It counts from the activation, or in a later boot from 0, as that boot's watchdog
   * does.
   */
  #untilDeadlineMs(): number {
    const { order, boot, beganAt } = this.trial;
    return (boot === this.#ports.boot ? beganAt : 0) + order.confirmWithinMs - this.#ports.clock.now();
  }

  #key(): string {
    return `${this.trial.operation}/${this.trial.attempt}/${this.#ports.boot}`;
  }
}
