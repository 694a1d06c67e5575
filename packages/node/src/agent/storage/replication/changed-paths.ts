/** Finds what a pass in a pause must look at. find(1) visits a file in a small part of the time that the agent's own walk takes. */
import { inFolder, lineageOf, listInodes } from "../capture/tree.ts";
import { settledMs } from "./listing.ts";

/** A time by the clock that files get their times from, and by one that never steps. */
export interface Moment {
  readonly clockMs: number;
  readonly steadyMs: number;
}

/** A larger step back could give a new change a time from before the moment. */
const clockStepMsMax = settledMs / 2;

export const readMoment = (): Moment => ({ clockMs: Date.now(), steadyMs: performance.now() });

/**
 * The paths that may have changed since a pass that began at `since`, with the folders above them. Files with several names count too,
 * since a pass must meet all names to tell which is the first. Undefined if times cannot tell.
 */
export async function listChangedPaths(
  folder: string,
  since: Moment,
  signal: AbortSignal,
): Promise<ReadonlySet<string> | undefined> {
  const tree = { path: folder, enter: inFolder, exclude: [], signal, isLive: false };
  const seconds = ((since.clockMs - settledMs) / 1_000).toFixed(3);
  const tests = ["(", "-newerct", `@${seconds}`, "-o", "-type", "f", "-links", "+1", ")"];
  const paths = new Set<string>();
  try {
    for await (const { path } of listInodes(tree, { tests })) for (const each of lineageOf(path)) paths.add(`/${each}`);
  } catch {
    // A writer that escapes the pause has removed a name meanwhile. The full walk copes with that, and reports any other fault.
    return undefined;
  }
  const now = readMoment();
  const steppedBackMs = now.steadyMs - since.steadyMs - (now.clockMs - since.clockMs);
  return steppedBackMs > clockStepMsMax ? undefined : paths;
}
