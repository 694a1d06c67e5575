/** The agent's part in a flip: it checks the host, keeps the trial's process running, passes the cluster's orders on, and reports its note. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { isReplicated, replicationFault, type FlipOrder, type StageFacts } from "@aether/core/internal/sites/bond-flip/protocol";
import type { DrbdDevice } from "@aether/core/internal/sites/facts/events";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import { pause } from "@aether/system/internal/wait";
import type { Step, StepContext, StepHandler, StepResult } from "../../maintenance/operation/handler.ts";
import type { AgentPorts } from "../../ports.ts";
import { isUnclosed, type FlipCommand, type FlipNote } from "./note.ts";

export interface FlipPorts extends Pick<AgentPorts, "clock" | "log" | "boot"> {
  /** Aborted when the agent stops. */
  readonly signal: AbortSignal;
  readonly readNote: () => Promise<FlipNote | null>;
  readonly saveNote: (note: FlipNote) => Promise<void>;
  /** Makes the note that was read survive a power cut. A note can be read before its writer has done so. */
  readonly syncNote: () => Promise<void>;
  readonly command: (operation: string, command: FlipCommand) => Promise<void>;
  /** Tells the trial's process that the agent has lost the members. */
  readonly markCutOff: (operation: string) => Promise<void>;
  /** Why the agent has no session. Null: it has one. */
  readonly sessionFault: () => string | null;
  /** When the last heartbeat was sent that the leader has confirmed. */
  readonly heardAt: () => number;
  /** Does nothing while the trial's process runs. */
  readonly startTrial: () => Promise<void>;
  readonly killTrial: () => Promise<void>;
  /** Changes nothing. Throws why this host cannot flip the bond, or could not keep the new mode. */
  readonly inspect: (
    order: FlipOrder,
  ) => Promise<Pick<FlipNote, "oldPrimary" | "files" | "routes"> & { readonly facts: StageFacts }>;
  readonly readDrbd: () => Promise<readonly DrbdDevice[]>;
}

/** A string is what the step waits for. */
type ResultOf = (note: FlipNote) => StepResult | string | Promise<StepResult | string>;

const pollMs = 200;
const superviseMs = 500;
const restartMs = 2_000;
const done: StepResult = { outcome: "done" };
const failed = (why: string): StepResult => ({ outcome: "failed", why });

export class FlipSteps implements StepHandler<FlipOrder> {
  readonly #ports: FlipPorts;
  /** Two starts at once could make two processes, and a start must not come between a kill and the next note. */
  readonly #queue = new OneAtATime();
  #isSupervising = false;
  /** When the order to flip has come, or this process has started. */
  #orderedAt: number;
  /** The operation whose trial knows that the members are lost. */
  #marked = "";

  constructor(ports: FlipPorts) {
    this.#ports = ports;
    this.#orderedAt = ports.clock.now();
    void this.#supervise();
  }

  async run(step: Step<FlipOrder>, context: StepContext): Promise<StepResult> {
    const follow = (command: FlipCommand | null, resultOf: ResultOf) => this.#follow(step.operation, command, context, resultOf);
    switch (step.step) {
      case "stage":
        return { ...done, facts: (await this.#inspect(step.order)).facts };
      case "arm":
        await this.#queue.run(() => this.#arm(step));
        void this.#supervise();
        return follow(null, (note) => failureOf(note) ?? (note.phase === "staged" ? "it probes the other end" : done));
      case "flip":
        this.#orderedAt = this.#ports.clock.now();
        return follow("flip", async (note) => failureOf(note) ?? (await this.#verdictOnTrial(note)));
      case "confirm":
        // The participant must not take this for the outcome: the coordinator's timer may have fired.
        return step.order.role === "participant" ? done : follow("confirm", confirmation);
      case "persist":
        return follow("confirm", confirmation);
      case "revert":
        return (await this.#ports.readNote())?.operation === step.operation ? follow("revert", reversal) : done;
      default:
        return failed(`its agent does not know the step ${step.step}; upgrade it`);
    }
  }

  /** Passes the command on, and reads the note until `resultOf` has a result. A fault of the disk ends nothing. */
  async #follow(
    operation: string,
    command: FlipCommand | null,
    { signal, report }: StepContext,
    resultOf: ResultOf,
  ): Promise<StepResult> {
    let unsent = command;
    let reported = "";
    const poll = async (): Promise<StepResult | string> => {
      if (unsent !== null) await this.#ports.command(operation, unsent);
      unsent = null;
      const note = await this.#ports.readNote();
      return note?.operation === operation ? resultOf(note) : failed("its note of the flip is gone");
    };
    for (; ; await pause(this.#ports.clock, pollMs, signal)) {
      const result = await poll().catch(errorText);
      if (typeof result !== "string") return result;
      if (result !== reported) report({ why: (reported = result) });
    }
  }

  async #inspect(order: FlipOrder) {
    const note = await this.#ports.readNote();
    // A participant may wait for ever for a coordinator that was replaced. Its files and its mode are checked like any others.
    if (note !== null && !note.isSettled && !(note.phase === "verified" && note.order.role === "participant"))
      throw new Error(`the flip ${note.operation} has not ended on its host`);
    const found = await this.#ports.inspect(order);
    const devices = await this.#ports.readDrbd();
    const fault = replicationFault(devices);
    if (fault !== null) throw new Error(fault);
    return { ...found, replicated: devices.filter(isReplicated).map(({ resource }) => resource) };
  }

  /** The stage may lie days back, so its checks are repeated. */
  async #arm({ operation, order }: Step<FlipOrder>): Promise<void> {
    if ((await this.#ports.readNote())?.operation === operation) return;
    await this.#ports.killTrial();
    const { facts: _facts, ...found } = await this.#inspect(order);
    const start = { phase: "staged", hasTried: false, why: "", isSettled: false, isClosed: false } as const;
    await this.#ports.saveNote({ operation, order, boot: this.#ports.boot, ...found, ...start });
    await this.#ports.startTrial();
  }

  async #verdictOnTrial({ phase, probe, replicated }: FlipNote): Promise<StepResult | string> {
    if (phase !== "verified") return "it flips, and tests the link";
    // The coordinator may commit on this report, and a participant that boots with an earlier note would go back alone.
    await this.#ports.syncNote();
    return replicationFault(await this.#ports.readDrbd(), replicated) ?? { ...done, facts: probe };
  }

  /** Needs no member: after a reboot the way to the members may lead over the bond. */
  async #supervise(): Promise<void> {
    if (this.#isSupervising) return;
    this.#isSupervising = true;
    let ranMs = 0;
    const keepRunning = async (): Promise<void> => {
      const note = await this.#ports.readNote();
      if (!isUnclosed(note)) return void (this.#isSupervising = false);
      if (ranMs % restartMs === 0) await this.#ports.startTrial();
      await this.#checkSession(note);
    };
    for (; !this.#ports.signal.aborted; ranMs += superviseMs) {
      await this.#queue
        .run(keepRunning)
        .catch((error: unknown) => this.#ports.log.warn("bond-flip-stuck", { why: errorText(error) }));
      if (!(this.#isSupervising as boolean)) return;
      await pause(this.#ports.clock, superviseMs, this.#ports.signal).catch(() => undefined);
    }
  }

  /** A mode can work between the ends and not towards the members. The timer of the confirmation would outlast the node's lease. */
  async #checkSession({ operation, phase, order }: FlipNote): Promise<void> {
    if ((phase !== "trial" && phase !== "verified") || this.#marked === operation || this.#ports.sessionFault() === null) return;
    if (this.#ports.clock.now() - Math.max(this.#ports.heardAt(), this.#orderedAt) < order.linkTimeoutMs) return;
    await this.#ports.markCutOff(operation);
    this.#marked = operation;
  }
}

const failureOf = ({ phase, why }: FlipNote): StepResult | null => (phase === "reverted" ? failed(why) : null);

const confirmation = (note: FlipNote): StepResult | string =>
  failureOf(note) ?? (note.isSettled ? done : note.obstacle || "it writes the mode to its disk");

function reversal({ phase, isSettled, obstacle }: FlipNote): StepResult | string {
  if (phase === "flipped") return failed("it was confirmed in time after all, so both ends take the new mode");
  return isSettled ? done : obstacle || "it goes back";
}
