import { describe, expect, it } from "vitest";
import { acts } from "./acts.ts";
import { fixedWalks } from "./fixed-walks.ts";
import { countStep, Generator, listPossiblePairs, listUnvisited, type Coverage, episodeSteps } from "./generator.ts";
import { newModel } from "./model.ts";
import { dropImpossible, parseSteps } from "./reduce.ts";
import { allSteps, applyStep, findClosingStep, formatStep, opening, type Step } from "./steps.ts";

const newCoverage = (): Coverage => ({ pairs: new Set(), moves: new Map() });

function generateEpisode(seed: number, coverage = newCoverage(), shouldEnd = () => false) {
  const generator = new Generator(seed, coverage);
  const steps: Step[] = [];
  let model = newModel();
  const take = (step: Step): void => {
    countStep(coverage, steps.at(-1), step);
    steps.push(step);
    model = applyStep(step, model);
  };
  opening.forEach(take);
  for (let count = 0; count < episodeSteps && !shouldEnd(); count++) take(generator.choose(model, steps.at(-1))!);
  for (let step = findClosingStep(model); step !== undefined; step = findClosingStep(model)) take(step);
  return { steps, model };
}

describe("the walk's generator", () => {
  const possible = listPossiblePairs();

  it("gives the same possible steps for the same seed", () => {
    const { steps } = generateEpisode(7);
    expect(dropImpossible(steps)).toHaveLength(steps.length);
    expect(generateEpisode(7).steps.map(formatStep)).toEqual(steps.map(formatStep));
    expect(generateEpisode(8).steps.map(formatStep)).not.toEqual(steps.map(formatStep));
  });

  it("visits every possible pair and every move, with at most four steps for three pairs", { timeout: 180_000 }, () => {
    const coverage = newCoverage();
    const isDone = (): boolean => listUnvisited(possible, coverage).length === 0;
    let steps = 0;
    for (let seed = 1; steps < 2 * possible.size && !isDone(); seed++)
      steps += generateEpisode(seed, coverage, isDone).steps.length;
    expect(listUnvisited(possible, coverage)).toEqual([]);
    expect(steps / possible.size).toBeLessThan(4 / 3);
    expect(coverage.pairs.size).toBe(possible.size);
    expect(allSteps.map(({ name }) => name).filter((name) => !coverage.moves.has(name))).toEqual([]);
  });

  it("closes an episode with all nodes back, and all listed backups restored", () => {
    const { model } = generateEpisode(3);
    expect(model.away).toBe("none");
    expect(model.applications.flatMap(({ backups }) => backups).filter(({ isProven }) => !isProven)).toEqual([]);
  });

  it("leaves out only pairs whose first act takes away what the second needs", () => {
    const names = Object.keys(acts);
    const missing = names.flatMap((first) => names.map((second) => `${first} ${second}`)).filter((pair) => !possible.has(pair));
    expect(missing).not.toContain("git bring-back");
    // A removed application takes few commands, a deployed one cannot be created, and most acts bring an absent node back.
    expect(missing.filter((pair) => !/^remove | create$| bring-back$/.test(pair))).toEqual([
      "create roll-back",
      "create start",
      "deploy-bad roll-back",
      "roll-back roll-back",
      "start start",
      "restore-cluster roll-back",
      "migrate undo",
      "drain drain",
      "drain kill-node",
      "kill-node drain",
      "kill-node kill-node",
      "shut-down undo",
      "replace-node undo",
    ]);
  });
});

it.for(Object.entries(fixedWalks))("the fixed walk through %s is possible", ([, steps]) => {
  expect(() => parseSteps(steps)).not.toThrow();
});
