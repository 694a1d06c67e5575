/** Runs episodes, and writes what they cover and find into the run's {@link Progress}. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Episode } from "./episode.ts";
import type { Fault } from "./fault.ts";
import { countStep, Generator, type Coverage } from "./generator.ts";
import type { Progress } from "./progress.ts";
import type { Site } from "./site.ts";
import { allSteps, findClosingStep, formatStep, isPossible, opening, pairOf, type Step } from "./steps.ts";

export interface Plan {
  readonly seed: number;
  /** The generated steps of an episode. */
  readonly length: number;
  /** Those to choose from. Default: all. */
  readonly steps?: readonly Step[];
  readonly shouldEnd?: () => boolean;
}

export class Walk {
  readonly #progress: Progress;
  /** With the steps that still run, so that no two clusters take the same one. */
  readonly #begun: Coverage;
  readonly #openSite: () => Site | Promise<Site>;
  readonly #print: (line: string) => void;
  readonly #sites = new Set<Site>();
  #isClosed = false;

  constructor(progress: Progress, openSite: () => Site | Promise<Site>, print: (line: string) => void) {
    this.#progress = progress;
    this.#begun = { pairs: new Set(progress.pairs), moves: new Map(progress.moves) };
    this.#openSite = openSite;
    this.#print = print;
  }

  /** One episode: the opening, generated steps, and the closing. */
  explore({ seed, length, steps = allSteps, shouldEnd = () => false }: Plan): Promise<readonly Fault[]> {
    const generator = new Generator(seed * 1_000 + this.#progress.episodes, this.#begun, steps);
    return this.#runEpisode(function* (episode) {
      yield* opening;
      for (let count = 0; count < length && !shouldEnd(); count++) {
        const step = generator.choose(episode.model, episode.steps.at(-1));
        if (step !== undefined) yield step;
      }
      for (let step = findClosingStep(episode.model); step !== undefined; step = findClosingStep(episode.model)) yield step;
    });
  }

  replay(steps: readonly Step[]): Promise<readonly Fault[]> {
    return this.#runEpisode(() => steps);
  }

  /** Ends the clusters of the episodes that still run. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#sites].map((site) => site.close()));
  }

  async #runEpisode(listSteps: (episode: Episode) => Iterable<Step>): Promise<readonly Fault[]> {
    // Nobody would end a cluster that starts after Ctrl-C.
    if (this.#isClosed) return [];
    const number = ++this.#progress.episodes;
    const site = await this.#openSite();
    this.#sites.add(site);
    const faults: Fault[] = [];
    try {
      const episode = new Episode(site);
      this.#print(`episode ${number}: a new cluster starts`);
      await episode.begin();
      for (const step of listSteps(episode)) {
        if (episode.isBroken || this.#isClosed) break;
        if (isPossible(step, episode.model)) faults.push(...(await this.#take(episode, number, step)));
      }
      return faults;
    } finally {
      await site.close();
      this.#sites.delete(site);
    }
  }

  async #take(episode: Episode, number: number, step: Step): Promise<readonly Fault[]> {
    const progress = this.#progress;
    const last = episode.steps.at(-1);
    const steps = [...episode.steps, step];
    const startedAt = performance.now();
    countStep(this.#begun, last, step);
    const faults = await episode.take(step);
    // A command that Ctrl-C has ended is no finding.
    if (this.#isClosed) return [];
    countStep(progress, last, step);
    const seconds = ((performance.now() - startedAt) / 1_000).toFixed(1);
    this.#print(`episode ${number}: ${formatStep(step).padEnd(28)} ${seconds.padStart(5)} s  ${progress.pairs.size} pairs`);
    for (const fault of faults) {
      this.#print(`  FAULT: ${fault.symptom}`);
      const finding = progress.note(fault.symptom, steps, pairOf(last, step));
      if (finding !== undefined) progress.writeEvidence(finding, fault, episode.site, await episode.describe(step));
    }
    progress.save();
    writeFileSync(join(progress.folder, `episode-${number}.txt`), episode.site.terminal.transcript.join("\n"));
    return faults;
  }
}
