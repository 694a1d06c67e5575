/** The kind of operation "rollout" on a node: its steps, a trial that an earlier process left, and the report of what runs. */
import type { RolloutFacts, RolloutOrder, System, SystemReport } from "@aether/core/internal/maintenance/rollout/protocol";
import { systemsInView } from "@aether/core/internal/maintenance/rollout/view-key";
import type { Orders } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { NodeKind, Step, StepContext, StepResult } from "../operation/handler.ts";
import type { Observed } from "./driver.ts";
import type { RolloutPorts } from "./ports.ts";
import { runStep } from "./steps.ts";
import { reportSystem } from "./system-report.ts";
import { isOpen, TrialNote } from "./trial-note.ts";
import { TrialWatch } from "./trial-watch.ts";

export const observeEveryMs = 300_000;

export class NodeRollout implements NodeKind {
  readonly #ports: RolloutPorts;
  readonly #note: TrialNote;
  #desired: System | undefined;
  #report: SystemReport | undefined;
  #isInStep = false;
  /** Counts the observations, so that a slow one does not replace a later one. */
  #observations = 0;
  #cancel: () => void = () => undefined;

  static async open(p: RolloutPorts): Promise<NodeRollout> {
    const note = await TrialNote.open(p.folder);
    const { trial } = note;
    if (isOpen(trial) && p.control.refusal === null)
      await p
        .driver(trial.order.system.driver)
        .then((driver) => new TrialWatch(p, note, driver).resume())
        .catch((error: unknown) => p.log.warn("trial-not-noted", { why: reasonOf(error) }));
    return new NodeRollout(p, note);
  }

  private constructor(ports: RolloutPorts, note: TrialNote) {
    this.#ports = ports;
    this.#note = note;
    ports.signal.addEventListener("abort", () => this.#cancel());
  }

  get states(): Readonly<Record<string, SystemReport>> {
    return this.#report === undefined ? {} : { [systemsInView.key(this.#ports.node)]: this.#report };
  }

  obey({ view }: Orders): void {
    const desired = systemsInView.get(view, this.#ports.node)?.desired;
    if (JSON.stringify(desired) === JSON.stringify(this.#desired)) return;
    this.#desired = desired;
    this.#report = undefined;
    void this.#observe();
  }

  async run(step: Step<RolloutOrder>, context: StepContext<RolloutFacts>): Promise<StepResult<RolloutFacts>> {
    this.#isInStep = step.step !== "check" && step.step !== "stage";
    let observed: Observed | undefined;
    try {
      const { seen, ...result } = await runStep(this.#ports, this.#note, step, context);
      if (step.order.system.driver === this.#desired?.driver) observed = seen;
      return result;
    } finally {
      this.#isInStep = false;
      // Before the step's receipt, so that the cluster never has a finished rollout with the old system's name.
      await this.#observe(observed);
    }
  }

  async #observe(seen?: Observed): Promise<void> {
    const desired = this.#desired;
    const turn = ++this.#observations;
    const { trial } = this.#note;
    this.#cancel();
    if (desired === undefined || this.#ports.signal.aborted) return;
    this.#cancel = this.#ports.clock.after(observeEveryMs, () => void this.#observe());
    // No report while a step changes the system: its half-done work would show as drift.
    if (this.#isInStep) return;
    const report = await reportSystem(this.#ports, desired, isOpen(trial) && (trial.order.rollback || !trial.why), seen);
    if (turn !== this.#observations) return;
    this.#report = report;
    this.#ports.onChange();
  }
}
