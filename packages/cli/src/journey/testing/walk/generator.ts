/**
 * Chooses the next step. A step on a cluster costs seconds, and a step of the model microseconds. So the generator tries many short walks on the
 * model, and takes the first step of the one that meets unvisited pairs soonest.
 */
import { seededRandom } from "@aether/cloud/internal/testing/virtual-clock";
import { newModel, type Model } from "./model.ts";
import { allSteps, applyStep, isPossible, pairOf, type Step } from "./steps.ts";

export interface Coverage {
  readonly pairs: Set<string>;
  /** How often each move was made. */
  readonly moves: Map<string, number>;
}

interface Trial {
  readonly first: Step | undefined;
  /** The unvisited pairs that it meets. Each counts half as much as the one before. */
  readonly gain: number;
  /** How often the first step's move was made. */
  readonly uses: number;
}

/** After so many steps the walk turns to the other application. The first one has the short ids, and the second the long ones. */
const stepsPerTurn = 15;
const trialsMin = 10;
/** The last pairs need several steps of preparation, which few trials find. */
const trialsMax = 500;
const trialSteps = 5;

export function countStep({ pairs, moves }: Coverage, last: Step | undefined, step: Step): void {
  const pair = pairOf(last, step);
  if (pair !== null) pairs.add(pair);
  moves.set(step.name, (moves.get(step.name) ?? 0) + 1);
}

export const listUnvisited = (possible: ReadonlySet<string>, { pairs }: Coverage): readonly string[] =>
  [...possible].filter((pair) => !pairs.has(pair));

export class Generator {
  readonly #random: () => number;
  readonly #coverage: Coverage;
  readonly #steps: readonly Step[];
  #count = 0;

  constructor(seed: number, coverage: Coverage, steps = allSteps) {
    this.#random = seededRandom(seed);
    this.#coverage = coverage;
    this.#steps = steps;
  }

  /** Undefined if no step is possible. */
  choose(model: Model, last: Step | undefined): Step | undefined {
    const slot = Math.floor(this.#count++ / stepsPerTurn) % 2;
    const steps = this.#steps.filter((step) => step.slot === slot);
    let best = this.#tryWalk(steps, model, last);
    for (let trial = 1; trial < (best.gain > 0 ? trialsMin : trialsMax); trial++) {
      const walk = this.#tryWalk(steps, model, last);
      // Among equal walks the rarest move wins, so that a short run makes many different moves.
      if (walk.gain > best.gain || (walk.gain === best.gain && walk.uses < best.uses)) best = walk;
    }
    return best.first;
  }

  #tryWalk(steps: readonly Step[], start: Model, before: Step | undefined): Trial {
    const met = new Set<string | null>();
    const isNew = (pair: string | null): boolean => pair !== null && !this.#coverage.pairs.has(pair) && !met.has(pair);
    let model = start;
    let last = before;
    let first: Step | undefined;
    let gain = 0;
    for (let depth = 0; depth < trialSteps; depth++) {
      const possible = steps.filter((step) => isPossible(step, model));
      const fresh = possible.filter((step) => isNew(pairOf(last, step)));
      const step = pick(fresh.length > 0 ? fresh : possible, this.#random);
      if (step === undefined) break;
      if (fresh.length > 0) gain += 0.5 ** depth;
      met.add(pairOf(last, step));
      first ??= step;
      last = step;
      model = applyStep(step, model);
    }
    return { first, gain, uses: this.#coverage.moves.get(first?.name ?? "") ?? 0 };
  }
}

const pick = (steps: readonly Step[], random: () => number): Step | undefined => steps[Math.floor(random() * steps.length)];

/** The pairs that the acts' conditions allow, found by random walks on the model. The test of this file names those that remain. */
export function listPossiblePairs(): ReadonlySet<string> {
  const random = seededRandom(1);
  const steps = allSteps.filter(({ slot }) => slot === 0);
  const pairs = new Set<string>();
  for (let walk = 0; walk < 500; walk++) {
    let model = newModel();
    let last: Step | undefined;
    for (let count = 0; count < 40; count++) {
      const possible = steps.filter((step) => isPossible(step, model));
      if (last !== undefined) for (const step of possible) pairs.add(pairOf(last, step)!);
      last = pick(possible, random)!;
      model = applyStep(last, model);
    }
  }
  return pairs;
}
