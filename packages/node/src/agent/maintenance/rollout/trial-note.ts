/**
 * The node's note of its last trial, in the agent's data folder. The old system's agent reads what the new one's wrote, and the other way
 * round: add optional keys only, and no phase.
 */
import type { Evidence } from "@aether/core/internal/maintenance/operation/agent-order";
import type { RolloutOrder } from "@aether/core/internal/maintenance/rollout/protocol";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import type { AgentFolder } from "../../folder.ts";

export const trialFile = "rollout-trial.json";

/** Each phase is on the disk before what it names is done. */
export type TrialPhase = "activating" | "rebooting" | "running" | "healthy" | "confirming" | "confirmed" | "reverting" | "over";

export interface Trial {
  readonly operation: string;
  readonly attempt: number;
  readonly order: RolloutOrder;
  readonly phase: TrialPhase;
  /** The id of the system that ran before. */
  readonly from: string;
  /** The boot in which it was activated, and when: by that boot's clock, and in milliseconds since 1970. */
  readonly boot: string;
  readonly beganAt: number;
  readonly beganOn: number;
  /** What was wrong with the host before. The gate does not hold it against the new system. */
  readonly faultsBefore: readonly string[];
  /** The newest boot in which an agent saw the new system run. */
  readonly trialBoot?: string;
  /** The boot that was ended to go back. */
  readonly revertBoot?: string;
  /** What stood in the way last, and the logs of that moment: a reset loses the end of the journal. */
  readonly why?: string;
  readonly evidence?: readonly Evidence[];
}

export class TrialNote {
  readonly #folder: Pick<AgentFolder, "read" | "save">;
  #trial: Trial | null;
  readonly #saving = new OneAtATime();

  static async open(folder: Pick<AgentFolder, "read" | "save">): Promise<TrialNote> {
    return new TrialNote(folder, await folder.read<Trial>(trialFile));
  }

  private constructor(folder: Pick<AgentFolder, "read" | "save">, trial: Trial | null) {
    this.#folder = folder;
    this.#trial = trial;
  }

  /** As it is on the disk. */
  get trial(): Trial | null {
    return this.#trial;
  }

  begin(trial: Trial): Promise<Trial> {
    return this.#save(() => trial);
  }

  /** Only after `begin`. */
  update(changes: Partial<Trial>): Promise<Trial> {
    return this.#save(() => ({ ...(this.#trial as Trial), ...changes }));
  }

  #save(make: () => Trial): Promise<Trial> {
    return this.#saving.run(async () => {
      const trial = make();
      await this.#folder.save(trialFile, trial);
      return (this.#trial = trial);
    });
  }
}

export const isOpen = (trial: Trial | null): trial is Trial =>
  trial !== null && trial.phase !== "confirmed" && trial.phase !== "over";
