/**
 * `npm run mutants`: puts one fault at a time into a copy of the product and runs seeds until the simulator notices. Exit code 0
 * only if it notices every fault that its patch does not excuse. A mutant is one such fault, kept as a patch in packages/sim/mutants; a
 * line `not-caught-because` in the patch's heading excuses it.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { type Copy, makeCopy, mutantsFolder, root } from "./copy.ts";
import { type Mutant, mutate, readMutants } from "./patch.ts";
import {
  asExpected,
  knownFirst,
  merged,
  mutantsTable,
  readRecord,
  type Result,
  buildResult,
  seedsMax,
  type Trial,
  writeRecord,
} from "./record.ts";
import { runSeeds, type Outcome, upTo } from "./trial.ts";
import { drawPlan } from "../plan/plan.ts";
import { runProgram } from "../program.ts";

const usage = `usage: npm run mutants -- [--only NAME,NAME] [--seeds N] [--profiles NAME,NAME] [--short] [--cores N] [--record] [--page] [--list]
                          [--results]
  --only NAMES      only these mutants
  --seeds N         the seeds 1 to N are simulated on each (default 2000, and 100 for an excused mutant), up to the first
                    that notices; one that has noticed in the recorded run is tried first
  --profiles NAMES  of these seeds only those whose runs dwell on such things (elections, slowDisks, overwrites, ...)
  --short           mutants of a profile are tried in the short form of --everything instead; not with --record
  --cores N         mutants at a time (default: all cores)
  --record          keep the results in packages/sim/results/mutants.json and show them in docs/evidence.md
  --page            show what is recorded in docs/evidence.md and end
  --list            print what there is and end
  --results         print the recorded results and end: for each mutant the rule that it breaks, a seed, and what notices
exit code: 0 every mutant was caught or is excused, 1 one was not, 2 usage
`;

interface Options {
  /** The mutants to try. `all` also has those that `--only` leaves out. */
  readonly mutants: readonly Mutant[];
  readonly all: readonly Mutant[];
  readonly seeds: readonly number[];
  /** For a mutant that no run is expected to catch: each of its seeds is run, and 2,000 would take an hour. */
  readonly seedsIfExcused: readonly number[];
  readonly cores: number;
  readonly record: boolean;
  readonly page: boolean;
  readonly list: boolean;
  readonly results: boolean;
}

function parse(): Options {
  const text = { type: "string" } as const;
  const flag = { type: "boolean", default: false } as const;
  const options = {
    only: text,
    seeds: text,
    profiles: text,
    cores: text,
    short: flag,
    record: flag,
    page: flag,
    list: flag,
    results: flag,
  } as const;
  const { values } = parseArgs({ options });
  const all = readMutants(mutantsFolder);
  const only = values.only?.split(",") ?? all.map(({ name }) => name);
  for (const name of only) if (!all.some((mutant) => mutant.name === name)) throw new Error(`no mutant is called ${name}`);
  const last = Number(values.seeds ?? seedsMax);
  const cores = Number(values.cores ?? availableParallelism());
  if (!Number.isSafeInteger(last) || last < 1) throw new Error("--seeds takes a whole number from 1 on");
  if (!Number.isSafeInteger(cores) || cores < 1 || cores > 256) throw new Error("--cores takes a whole number from 1 to 256");
  if (values.short && values.record)
    throw new Error("--short is not recorded: the record names seeds of each mutant's own profile");
  const mutants = all
    .filter(({ name }) => only.includes(name))
    .map((mutant): Mutant => (values.short && mutant.profile !== undefined ? { ...mutant, profile: "short" } : mutant));
  const profiles = values.profiles?.split(",");
  const seeds = upTo(last).filter((seed) => profiles === undefined || profiles.includes(drawPlan({ seed }).profile));
  if (seeds.length === 0) throw new Error(`no run up to seed ${last} dwells on ${profiles?.join(",")}`);
  const seedsIfExcused = values.seeds === undefined ? seeds.slice(0, 100) : seeds;
  const { record, page, list, results } = values;
  return { all, mutants, seeds, seedsIfExcused, cores, record, page, list, results };
}

const print = (line: string): boolean => process.stdout.write(`${line}\n`);

/** Tries the mutants, `cores` at a time, each worker in a copy of its own. */
async function tryAll({ mutants, all, seeds, seedsIfExcused, cores, record }: Options): Promise<Result[]> {
  const build = buildOfSources();
  const caughtBy = new Map(readRecord().map(({ name, seed }) => [name, seed]));
  const waiting = [...mutants];
  const results: Result[] = [];
  const passesUnchanged = passesWithoutFault();
  let recorded = Promise.resolve();
  const work = async (copy: Copy): Promise<void> => {
    for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
      const began = performance.now();
      const own = mutant.notCaughtBecause === null ? seeds : seedsIfExcused;
      const trial = await tryOne(copy, mutant, knownFirst(own, caughtBy.get(mutant.name) ?? null), passesUnchanged);
      const result = buildResult(mutant, trial, build, (performance.now() - began) / 1000);
      results.push(result);
      print(`${String(results.length).padStart(3)}/${mutants.length}  ${formatResult(result)}`);
      // Each result is saved at once, so that an interrupted run keeps it. The chain keeps two workers from writing at the same time.
      if (record) recorded = recorded.then(() => writeRecord(merged(readRecord(), [result], all)));
      await recorded;
    }
  };
  const copies = Array.from({ length: Math.min(cores, mutants.length) }, makeCopy);
  try {
    await Promise.all(copies.map(work));
  } finally {
    for (const copy of copies) copy.remove();
  }
  return results;
}

/** The last commit that changed the sources, with "+" if they have uncommitted changes. Recorded results do not count as sources. */
function buildOfSources(): string {
  const sources = ["packages", ":!packages/sim/results"];
  const git = (...words: string[]): string => execFileSync("git", [...words, "--", ...sources], { cwd: root, encoding: "utf8" });
  return git("log", "-1", "--format=%h").trim() + (git("status", "--porcelain") === "" ? "" : "+");
}

/**
 * Runs the seeds on one mutant until one catches it. A seed that also fails on the unchanged product proves nothing about the mutant, so the
 * search goes on after that seed.
 */
async function tryOne(copy: Copy, mutant: Mutant, seeds: readonly number[], passesUnchanged: PassesWithoutFault): Promise<Trial> {
  for (let at = 0; at < seeds.length;) {
    copy.put(mutant);
    const outcome = await runSeeds(copy.program, seeds.slice(at), mutant.mixed, mutant.profile);
    copy.takeOut();
    // "sound": no seed has failed. "broken": the patched code is no valid program.
    if (outcome.how === "sound") break;
    if (outcome.how === "broken") return { outcome, runs: at };
    at = seeds.indexOf(outcome.seed) + 1;
    if (outcome.how === "hung" || (await passesUnchanged(copy, outcome.seed, mutant))) return { outcome, runs: at };
  }
  return { outcome: { how: "sound", seeds: seeds.length }, runs: seeds.length };
}

type PassesWithoutFault = (copy: Copy, seed: number, mutant: Mutant) => Promise<boolean>;

/** Makes the check whether a seed passes on the unchanged product. Answers are cached, since one seed may catch many mutants. */
function passesWithoutFault(): PassesWithoutFault {
  const known = new Map<string, Promise<Outcome>>();
  return async (copy, seed, { mixed, profile }) => {
    const key = `${seed} ${mixed} ${profile}`;
    const outcome = known.get(key) ?? runSeeds(copy.program, [seed], mixed, profile);
    known.set(key, outcome);
    const { how } = await outcome;
    if (how !== "sound") print(`seed ${seed} is broken without a fault as well: it counts for no mutant`);
    return how === "sound";
  };
}

function formatResult({ name, how, seed, rule, runs, seconds, message, notCaughtBecause }: Result): string {
  const time = `${seconds} s`.padStart(6);
  const title = name.padEnd(44);
  if (how === "caught") {
    const excuse = notCaughtBecause === null ? "" : " (its patch says that it is not)";
    return `${time}  ${title} caught by seed ${seed}: ${rule}${excuse}`;
  }
  if (how === "sound" && notCaughtBecause !== null) return `${time}  ${title} not caught in ${runs} runs: ${notCaughtBecause}`;
  return `${time}  ${title} ${how.toUpperCase()} after ${runs} runs ${message.split("\n", 1)[0]}`;
}

/** Checks before any trial that all patches apply (or throws), and that four seeds pass without them (or returns why not). */
async function prepare({ mutants }: Options): Promise<string | null> {
  for (const mutant of mutants) mutate(mutant, readFileSync(join(root, mutant.file), "utf8"));
  const copy = makeCopy();
  try {
    const outcome = await runSeeds(copy.program, upTo(4));
    return outcome.how === "sound" ? null : `without any fault: ${JSON.stringify(outcome)}`;
  } finally {
    copy.remove();
  }
}

async function main(options: Options): Promise<number> {
  if (options.list) {
    for (const { name, breaks, file } of options.mutants) print(`${name.padEnd(44)} ${breaks} (${file})`);
    return 0;
  }
  if (options.results) {
    print(mutantsTable(merged(readRecord(), [], options.mutants)));
    return 0;
  }
  if (options.page) {
    await writeRecord(merged(readRecord(), [], options.all));
    return 0;
  }
  const wrong = await prepare(options);
  if (wrong !== null) {
    process.stderr.write(`${wrong}\n`);
    return 1;
  }
  const results = await tryAll(options);
  const caught = results.filter(({ how }) => how === "caught").length;
  const other = results.filter((result) => !asExpected(result));
  print(
    `${results.length} mutants, ${caught} caught, ${results.length - caught - other.length} excused, ${other.length} otherwise`,
  );
  for (const result of other) print(`  ${formatResult(result)}`);
  if (options.record) await writeRecord(merged(readRecord(), results, options.all));
  return other.length === 0 ? 0 : 1;
}

await runProgram(usage, parse, main);
