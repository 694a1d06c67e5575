/** What came of each mutant, kept in packages/sim/results/mutants.json and shown in docs/evidence.md. */
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { writeAtomically } from "@aether/system/internal/durable-file";
import { table, writeBlock } from "../page.ts";
import { root } from "./copy.ts";
import type { Mutant } from "./patch.ts";
import type { Outcome } from "./trial.ts";

export const recordFile = join(root, "packages/sim/results/mutants.json");
const command = "npm run mutants -- --record";

/** Seeds within which each mutant has to be caught. */
export const seedsMax = 2_000;

export interface Result {
  readonly name: string;
  readonly breaks: string;
  readonly file: string;
  readonly how: Outcome["how"];
  /** A seed that noticed, the first unless a later one was known from an earlier run; null when none did. */
  readonly seed: number | null;
  /** Runs made on the mutant. */
  readonly runs: number;
  /** The simulator's rule, or the product's own assertion, that was broken. */
  readonly rule: string | null;
  readonly message: string;
  readonly notCaughtBecause: string | null;
  readonly seconds: number;
  /** Commit of the sources that the fault was put into. */
  readonly build: string;
}

export interface Trial {
  readonly outcome: Outcome;
  /** Seeds that were simulated, the last one included. */
  readonly runs: number;
}

export function buildResult(mutant: Mutant, { outcome, runs }: Trial, build: string, seconds: number): Result {
  const { name, breaks, file, notCaughtBecause } = mutant;
  const caught = outcome.how === "caught";
  return {
    name,
    breaks,
    file,
    how: outcome.how,
    seed: caught ? outcome.seed : null,
    runs,
    rule: caught ? outcome.rule : null,
    message: "message" in outcome ? outcome.message : "",
    notCaughtBecause,
    seconds: Math.round(seconds),
    build,
  };
}

/** Moves `known`, the seed that caught the mutant last time, to the front, if it is among the seeds. */
export function knownFirst(seeds: readonly number[], known: number | null): readonly number[] {
  return known !== null && seeds.includes(known) ? [known, ...seeds.filter((seed) => seed !== known)] : seeds;
}

/** Is it as its patch says: caught, or explained and not caught? */
export const asExpected = ({ how, notCaughtBecause }: Result): boolean =>
  notCaughtBecause === null ? how === "caught" : how === "sound";

export function readRecord(path = recordFile): Result[] {
  return existsSync(path) ? (JSON.parse(readFileSync(path, "utf8")) as Result[]) : [];
}

/** Replaces older results of the same mutants, and drops the results of mutants that no longer exist. */
export function merged(old: readonly Result[], results: readonly Result[], mutants: readonly Mutant[]): Result[] {
  const byName = new Map([...old, ...results].map((result) => [result.name, result]));
  return mutants.flatMap(({ name }) => byName.get(name) ?? []).toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

export async function writeRecord(results: readonly Result[], path = recordFile): Promise<void> {
  mkdirSync(dirname(path), { recursive: true });
  await writeAtomically(path, `${JSON.stringify(results, null, 2)}\n`);
  await writeBlock("mutants", command, renderPage(results));
}

/** The counts, as they stand in docs/evidence.md. */
export function renderPage(results: readonly Result[]): string {
  if (results.length === 0) return "No run is recorded yet.";
  const caught = results.filter(({ how }) => how === "caught");
  const within = (seeds: number): number => caught.filter(({ seed }) => (seed ?? 0) <= seeds).length;
  const rows = [
    ["mutants", results.length],
    ["caught by the simulator", caught.length],
    ["… by the first seed", within(1)],
    ["… within 10 seeds", within(10)],
    ["… within 100 seeds", within(100)],
    ["not caught, with the reason on record", results.filter(({ notCaughtBecause }) => notCaughtBecause !== null).length],
  ] as const;
  const builds = [...new Set(results.map(({ build }) => build))];
  return `At ${builds.length === 1 ? "commit" : "the commits"} ${builds.join(", ")}.\n\n${table(["", "count"], rows)}`;
}

/** Every mutant with the rule that it breaks and what noticed, as `npm run mutants -- --results` prints them. */
export function mutantsTable(results: readonly Result[]): string {
  const rows = results.map(({ name, breaks, seed, rule, how, runs, notCaughtBecause }) => [
    `\`${name}\``,
    breaks,
    seed === null ? `${how === "sound" ? "not" : how} in ${runs}` : String(seed),
    rule ?? notCaughtBecause ?? (how === "sound" && runs < seedsMax ? "not run to the end yet" : "**not explained**"),
  ]);
  return table(["mutant", "the rule it breaks", "seed", "what notices"], rows);
}
