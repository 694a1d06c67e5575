/**
 * Chooses the next step. A step on a cluster costs seconds, and a step of the model microseconds. So the generator tries many short walks on the
 * model, and takes the first step of the one that meets the most valuable unvisited pairs. A pair that is seldom possible is worth more,
 * because at the end of a run the steps that prepare it would visit nothing new.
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
  /** The worth of the unvisited pairs and moves that it meets. Each step counts less than the one before. */
  readonly gain: number;
  /** How often the first step's move was made. */
  readonly uses: number;
}

/** A new cluster with its opening and closing costs about twenty steps. */
export const episodeSteps = 200;
/** After so many steps the walk turns to the other application. The first one has the short ids, and the second the long ones. */
const stepsPerTurn = 50;
const trialsMin = 30;
/** The last pairs need several steps of preparation, which few trials find. */
const trialsMax = 500;
const trialSteps = 5;
const discount = 0.7;
/** The worth of a move that was never made, where a pair that is always possible has 1. */
const newMoveWorth = 10;

export function countStep({ pairs, moves }: Coverage, last: Step | undefined, step: Step): void {
  const pair = pairOf(last, step);
  if (pair !== null) pairs.add(pair);
  countIn(moves, step.name);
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
    const isSpent = ({ move, name }: Step): boolean => move.isSlow === true && this.#coverage.moves.has(name);
    const steps = this.#steps.filter((step) => step.slot === slot && !isSpent(step));
    let best = this.#tryWalk(steps, model, last);
    for (let trial = 1; trial < (best.gain > 0 ? trialsMin : trialsMax); trial++) {
      const walk = this.#tryWalk(steps, model, last);
      // Among equal walks the rarest move wins, so that a short run makes many different moves.
      if (walk.gain > best.gain || (walk.gain === best.gain && walk.uses < best.uses)) best = walk;
    }
    return best.first;
  }

  #tryWalk(steps: readonly Step[], start: Model, before: Step | undefined): Trial {
    const { pairs, moves } = this.#coverage;
    const met = new Set<string | null>();
    const worthOf = (pair: string | null, { name }: Step): number => {
      const ofPair = pair === null || pairs.has(pair) || met.has(pair) ? 0 : Math.sqrt(listRarities().get(pair) ?? 1);
      return moves.has(name) || met.has(name) ? ofPair : ofPair + newMoveWorth;
    };
    let model = start;
    let last = before;
    let first: Step | undefined;
    let gain = 0;
    for (let depth = 0; depth < trialSteps; depth++) {
      const possible = steps.filter((step) => isPossible(step, model));
      const draws = possible.map((step) => worthOf(pairOf(last, step), step) * this.#random());
      const highest = Math.max(0, ...draws);
      const step = highest > 0 ? possible[draws.indexOf(highest)] : pick(possible, this.#random);
      if (step === undefined) break;
      gain += worthOf(pairOf(last, step), step) * discount ** depth;
      met.add(pairOf(last, step)).add(step.name);
      first ??= step;
      last = step;
      model = applyStep(step, model);
    }
    return { first, gain, uses: moves.get(first?.name ?? "") ?? 0 };
  }
}

const pick = <Item>(items: readonly Item[], random: () => number): Item | undefined => items[Math.floor(random() * items.length)];

/** The pairs that the acts' conditions allow, found by random walks on the model. The test of this file names those that remain. */
export const listPossiblePairs = (): ReadonlySet<string> => new Set(listRarities().keys());

let rarities: ReadonlyMap<string, number> | undefined;
const listRarities = (): ReadonlyMap<string, number> => (rarities ??= measureRarities());

/** For each pair: after one in how many of its first acts the second is possible. */
function measureRarities(): ReadonlyMap<string, number> {
  const random = seededRandom(1);
  const steps = allSteps.filter(({ slot }) => slot === 0);
  const pairs = new Map<string, number>();
  const firstActs = new Map<string, number>();
  for (let walk = 0; walk < 500; walk++) {
    let model = newModel();
    let last: Step | undefined;
    for (let count = 0; count < 40; count++) {
      const possible = steps.filter((step) => isPossible(step, model));
      if (last !== undefined) {
        countIn(firstActs, last.act);
        for (const pair of new Set(possible.map((step) => pairOf(last, step)!))) countIn(pairs, pair);
      }
      // The act is drawn first. Otherwise each new move of one act would hide the rare pairs of the others.
      const movesByAct = Map.groupBy(possible, ({ act }) => act);
      last = pick(pick([...movesByAct.values()], random)!, random)!;
      model = applyStep(last, model);
    }
  }
  return new Map(Array.from(pairs, ([pair, count]) => [pair, firstActs.get(pair.split(" ")[0]!)! / count]));
}

const countIn = (counts: Map<string, number>, key: string): void => void counts.set(key, (counts.get(key) ?? 0) + 1);
