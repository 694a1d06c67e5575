/**
 * A host and its agent's part in rollouts, without I/O: for unit tests, the simulator and the benchmark. It keeps the contract of
 * protocol.ts. The caller gives it the time and its orders, and turns `isUp`, `boots` and `report` into contact and receipts.
 */
import type { OrderReceipt, OrderView } from "../../operation/agent-order.ts";
import type { RolloutFacts, RolloutOrder, SystemDriver, SystemName, SystemReport } from "../protocol.ts";

/** `unhealthy` runs, and fails its gate. `no-network` ends by its watchdog. `hangs` does so before that runs, and ends only by a reset. */
export type SystemFault = "unfit" | "corrupt" | "unhealthy" | "panics" | "no-network" | "hangs";
export type HostAnswer = Omit<OrderReceipt<RolloutFacts>, "operation" | "step" | "attempt">;

interface Trial {
  /** OPERATION/ATTEMPT. */
  readonly key: string;
  readonly system: SystemName;
  readonly fault: SystemFault | undefined;
  /** Infinity without a way back. */
  readonly until: number;
}

export class ModelledHost {
  /** The confirmed system, which each boot but a trial's starts. */
  running: SystemName = { id: "installed", label: "as installed" };
  previous: SystemName | null = null;
  drift: readonly string[] = [];
  /** Only its report has this. */
  refusal: string | null = null;
  boots = 0;
  /** The ids of the systems that it has tried, in order. */
  readonly tried: string[] = [];
  /** By the id of a system: what is wrong with it on this host. */
  readonly faults = new Map<string, SystemFault>();
  bootMs = 5_000;
  /** How long after a reboot the firmware uses up the trial's boot entry. */
  firmwareMs = 0;
  /** Whether packages need a reboot, and whether the host knows that before it installs them. */
  packagesReboot: "foreseen" | "unforeseen" | "never" = "foreseen";
  #trial: Trial | null = null;
  /** The key of the last trial that has ended on the old system. */
  #failed: string | null = null;
  #upAt = 0;
  #owesReboot = false;

  /** Lets its boot end, and its watchdog fire. True while its agent can be heard. */
  isUp(now: number): boolean {
    const endsAt = this.#trialEndsAt();
    if (endsAt !== undefined && now >= endsAt) this.reset(endsAt);
    return now >= this.#upAt && !["no-network", "hangs"].includes(this.#trial?.fault ?? "");
  }

  /** When the trial ends by itself. Undefined without a trial, and for one that hangs. */
  #trialEndsAt(): number | undefined {
    if (this.#trial?.fault === "panics") return this.#upAt;
    if (this.#trial?.fault === "hangs") return undefined;
    return this.#trial?.until;
  }

  /** Which system runs, as seen by an order for the system `orderedId`. */
  #runningSystem(orderedId: string): "trial" | "new" | "old" {
    if (this.#trial !== null) return "trial";
    return this.running.id === orderedId ? "new" : "old";
  }

  get isOnTrial(): boolean {
    return this.#trial !== null;
  }

  /** A power cut or a reset. It ends a trial whose boot the firmware has begun. */
  reset(now: number): void {
    if (this.firmwareMs > 0 && now < this.#upAt - this.bootMs + this.firmwareMs) return this.#reboot(now);
    this.#failed = this.#trial?.key ?? this.#failed;
    this.#trial = null;
    this.#reboot(now);
  }

  report(driver: SystemDriver): SystemReport {
    const { running, previous, drift, refusal } = this;
    return { driver, running, previous, drift, driftCount: drift.length, refusal };
  }

  /** Call it again while the order stands. Null: it has nothing to say now. */
  answer({ operation, step, attempt, order }: OrderView<RolloutOrder>, now: number): HostAnswer | null {
    if (!this.isUp(now)) return null;
    const key = `${operation}/${attempt}`;
    const { id } = order.system;
    const runs = this.#runningSystem(id);
    const done: HostAnswer = { outcome: "done", facts: { runs } };
    const fail = (why: string): HostAnswer => ({ outcome: "failed", why, facts: { runs } });
    if (step === "check") return this.faults.get(id) === "unfit" ? fail("it has no room for the system") : done;
    if (step === "stage" && this.faults.get(id) === "corrupt") return fail("the system does not have its digest");
    if (step === "stage") return { ...done, facts: { runs, needsReboot: this.packagesReboot === "foreseen" } };
    if (step === "revert") {
      if (runs !== "trial") return runs === "old" ? done : fail("the new system is confirmed");
      this.reset(now);
      return null;
    }
    if (this.#failed === key)
      return { ...fail("it is back on its old system"), evidence: [{ title: "journal", text: `${id} has failed` }] };
    if (runs === "new") return done;
    if (this.#trial === null) return step === "trial" ? this.#begin(key, order, now) : fail("it is in no trial");
    if (this.#owesReboot && step === "trial") return { ...done, facts: { runs, needsReboot: true } };
    if (this.#owesReboot && step === "reboot") return (this.#reboot(now), null);
    if (step === "gate" && this.#trial.fault === "unhealthy") return { ...fail("the unit db.service has failed") };
    if (step !== "confirm") return done;
    this.previous = this.running;
    this.running = this.#trial.system;
    this.drift = [];
    this.#trial = null;
    return { outcome: "done", facts: { runs: "new" } };
  }

  #begin(
    key: string,
    { system: { id, driver }, activation, rollback, confirmWithinMs, inPlace }: RolloutOrder,
    now: number,
  ): null {
    const reboots = activation === "reboot" && inPlace !== true;
    // A watchdog starts with its boot.
    const until = rollback && driver !== "packages" ? now + (reboots ? this.bootMs : 0) + confirmWithinMs : Infinity;
    this.#owesReboot = !reboots && this.packagesReboot === "unforeseen";
    this.#trial = { key, system: { id, label: id }, fault: this.faults.get(id), until };
    this.tried.push(id);
    if (reboots) this.#reboot(now);
    return null;
  }

  #reboot(now: number): void {
    this.boots++;
    this.#owesReboot = false;
    this.#upAt = now + this.bootMs;
  }
}
