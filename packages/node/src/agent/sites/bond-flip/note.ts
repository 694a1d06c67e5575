/** What an end keeps on its disk of its latest flip. The agent writes the first one; from then on only the trial's process writes it. */
import { join } from "node:path";
import type { FlipOrder, ProbeFacts } from "@aether/core/internal/sites/bond-flip/protocol";
import { readIfThere, writePrivateFile } from "@aether/system/internal/durable-file";

/** Below the agent's data folder. */
export const flipFolder = "bond-flip";
const noteFile = "note.json";

/** `armed`: the peer answers in the old mode. `trial`: the mode may have changed. `verified`: the new mode works. */
export type Phase = "staged" | "armed" | "trial" | "verified" | "flipped" | "reverted";

export interface ConfigFile {
  readonly path: string;
  /** Null: it did not exist. */
  readonly before: string | null;
  readonly after: string;
}

export interface FlipNote {
  readonly operation: string;
  readonly order: FlipOrder;
  readonly boot: string;
  /** The active port of an active-backup bond. Both ends must go back to the same cable, or nothing passes. */
  readonly oldPrimary: string | null;
  readonly files: readonly ConfigFile[];
  /** The static routes over the bond before the flip, as `ip route` takes them. Each change of the mode puts them back. */
  readonly routes: readonly string[];
  /** The DRBD resources that replicated before the flip, and so must after it. */
  readonly replicated: readonly string[];
  readonly phase: Phase;
  /** It has reached `trial`. Before that, its peer cannot have verified anything. */
  readonly hasTried: boolean;
  /** Why it was reverted. */
  readonly why: string;
  /** What keeps it from settling. */
  readonly obstacle?: string;
  readonly probe?: ProbeFacts;
  /** The running mode and the files agree with the outcome. The bond is never touched again. */
  readonly isSettled: boolean;
  /** Its process is no longer needed. */
  readonly isClosed: boolean;
}

/** What the agent passes on to the trial's process. */
export type FlipCommand = "flip" | "confirm" | "revert";

export const isUnclosed = (note: FlipNote | null): note is FlipNote => note !== null && !note.isClosed;

export const readNote = async (folder: string): Promise<FlipNote | null> =>
  JSON.parse((await readIfThere(join(folder, noteFile))) ?? "null") as FlipNote | null;

export const saveNote = (folder: string, note: FlipNote): Promise<void> =>
  writePrivateFile(join(folder, noteFile), `${JSON.stringify(note)}\n`);
