/**
 * What a kind of operating system does for a rollout (docs/internals/maintenance.md). The order of the calls, the note of
 * the trial, the reboot, the timer and the health gate are the same for all drivers: see steps.ts.
 *
 * Every method may be cut by a power loss and called again. One that cannot do its work rejects with a message for people. Only
 * `observe` runs beside another method. A driver is loaded at its first use, and never loads Effect.
 */
import type { Trust } from "@aether/core/internal/identity/signature/trust";
import type { RolloutFacts, RolloutOrder, System, SystemName } from "@aether/core/internal/maintenance/rollout/protocol";
import type { AgentPorts, View } from "../../ports.ts";
import type { MemberAccess } from "../../workloads/artifacts/cache.ts";

export type OrderFor<D extends System["driver"]> = RolloutOrder & { readonly system: Extract<System, { readonly driver: D }> };

export interface SystemDriver<D extends System["driver"] = System["driver"]> {
  /** Why a failed trial stays as it is. Absent: the driver can go back. */
  readonly noWayBack?: string;
  /** Changes nothing. Rejects if the driver cannot manage this host. It is called every few minutes, and at each step. */
  observe(desired: OrderFor<D>["system"]): Promise<Observed>;
  /** Rejects if the host cannot take the system. Changes nothing of the running system. */
  check(order: OrderFor<D>, call: Call): Promise<StageFacts>;
  /** Fetches and verifies, while the node works. The next boot is still the old system. */
  stage(order: OrderFor<D>, call: Call): Promise<StageFacts>;
  /** Starts the trial, or makes the next boot, and that one only, the trial. With `order.rollback` false it arms no watchdog. */
  activate(order: OrderFor<D>, call: Call): Promise<Change>;
  /**
   * The command that brings back the old system, for a driver that has no watchdog. Unless the trial is confirmed, a timer runs it after
   * `confirmWithinMs`, also without the agent. It is asked for before `activate` for a switch, and in the trial's boot for a reboot.
   */
  wayBack?(order: OrderFor<D>): Promise<Command>;
  /** The commit: every later boot is the new system. Stops the driver's watchdog. */
  confirm(order: OrderFor<D>): Promise<void>;
  /** Undoes `activate`, whatever came of it, and disarms a trial that has not begun. Never called after `confirm` has taken effect. */
  revert(order: OrderFor<D>, call: Call): Promise<Change>;
  /** What the trial has left behind. Called when it has failed, in the trial itself or in the old system. */
  inspectTrial(order: OrderFor<D>): Promise<TrialTraces>;
}

/** Drivers do not reboot: the caller does, once its note is on the disk. */
export type Change = "needs-reboot" | "switched";

export interface Observed {
  /** The system that runs now, be it on trial. */
  readonly running: SystemName;
  /** The system that a power cut would bring. It differs from `running` during a trial only. */
  readonly confirmed: SystemName;
  /** The one that is kept for a rollback. */
  readonly previous: SystemName | null;
  /** One line for each local change. The caller cuts lines and list to what a receipt takes. */
  readonly drift: readonly string[];
  /** Activating the confirmed system again would undo the drift. */
  readonly needsRepair?: boolean;
}

export type StageFacts = Pick<RolloutFacts, "needsReboot" | "totalBytes" | "fetchBytes">;

export interface TrialTraces {
  /** False: no code of the new system ran, so the firmware ignored the trial or refused its kernel. Null: the driver cannot tell. */
  readonly started: boolean | null;
  /** The kernel's id of the trial's boot, if the driver knows it. The caller adds that boot's journal and kernel messages. */
  readonly boot?: string;
  readonly evidence: readonly { readonly title: string; readonly text: string }[];
}

export interface Call {
  /** Aborted when the order is withdrawn, or the agent stops. */
  readonly signal: AbortSignal;
  /** In bytes. Call it as often as you like. */
  readonly progress: (done: number, total: number) => void;
  /** Tells the operator what it waits for, such as another program's lock. */
  readonly waits?: (why: string) => void;
  /** The cluster's signers and signatures. Absent: it has none. */
  readonly trust?: () => Trust;
  /** The agent's newest view. */
  readonly view?: () => View;
}

export interface Command {
  readonly words: readonly [program: string, ...args: string[]];
  /** Added to PATH and LC_ALL=C.UTF-8. Nothing else of the agent's environment is passed on. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** What a driver is given. Its module exports `openDriver(host)`, and has a line in drivers.ts. */
export interface DriverHost {
  /** "/", or in tests a folder that stands for it. */
  readonly root: string;
  /** The driver's own, in the agent's data folder, which all generations of a system share. It exists. */
  readonly folder: string;
  /** The kernel's boot id. */
  readonly boot: string;
  /** For `memberSource`. */
  readonly access: () => MemberAccess;
  /**
   * Runs a command that outlives the agent, since it may restart the agent or must not be cut. While a job of this `name` runs, also one
   * that an earlier agent process started, the call waits for that one and starts nothing. `signal` ends the wait and not the job.
   * `output` is the end of what it printed. `code` is null if the job was killed.
   */
  readonly runDetached: (name: string, command: Command, signal: AbortSignal) => Promise<{ code: number | null; output: string }>;
  readonly log: AgentPorts["log"];
}
