/** Shortens the steps that lead to a fault. Each attempt takes a new cluster, so the likeliest guesses come first, and none is made twice. */
import { newModel } from "./model.ts";
import { applyStep, formatStep, isPossible, opening, type Step, parseStep } from "./steps.ts";

/** The result fails, and no longer does when any one step is left out. The last step, which shows the fault, always stays. */
export async function reduce(
  steps: readonly Step[],
  fails: (steps: readonly Step[]) => Promise<boolean>,
): Promise<readonly Step[]> {
  const tried = new Set<string>();
  const last = steps.at(-1)!;
  let shortest = steps;
  const attempt = async (guess: readonly Step[]): Promise<boolean> => {
    const candidate = dropImpossible(guess);
    const key = candidate.map(formatStep).join();
    if (candidate.at(-1) !== last || candidate.length >= shortest.length || tried.has(key)) return false;
    tried.add(key);
    if (!(await fails(candidate))) return false;
    shortest = candidate;
    return true;
  };

  // Most faults need only an application and the last few steps.
  const start = opening.filter(({ slot }) => slot === last.slot);
  for (const length of [2, 4, 8]) if (await attempt([...start, ...steps.slice(-length)])) break;

  for (let size = Math.ceil(shortest.length / 2); size >= 1;) {
    const lengthBefore = shortest.length;
    for (let end = shortest.length - 1; end > 0; end = Math.min(end - size, shortest.length - 1))
      await attempt([...shortest.slice(0, Math.max(0, end - size)), ...shortest.slice(end)]);
    if (size > 1 || shortest.length === lengthBefore) size = Math.floor(size / 2);
  }
  return shortest;
}

export function dropImpossible(steps: readonly Step[]): readonly Step[] {
  let model = newModel();
  return steps.filter((step) => {
    if (!isPossible(step, model)) return false;
    model = applyStep(step, model);
    return true;
  });
}

/** Throws if a step is unknown, or not possible in its place. */
export function parseSteps(texts: readonly string[]): readonly Step[] {
  const steps = texts.map(parseStep);
  const possible = dropImpossible(steps);
  const wrong = steps.findIndex((step, index) => step !== possible[index]);
  if (wrong !== -1)
    throw new Error(`step ${wrong + 1}, ${texts[wrong]}, is not possible in its place; a walk begins with create:same@0`);
  return steps;
}
