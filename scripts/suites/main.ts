/** `npm test`, `npm run test:changed` and `npm run test:all`. See docs/internals/testing.md. */
import { spawnSync } from "node:child_process";
import { setMaxListeners } from "node:events";
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { setup as build } from "../vitest/build-first.ts";
import { isOnPath, useTools } from "../tools/environment.ts";
import { costs, listParts, makeJobs, type Job } from "./jobs.ts";
import { readRatios, readRecord, recordResults, writeRatios } from "./record.ts";
import { formatSummary, listUnacceptedSkips, type SuiteRun } from "./report.ts";
import { readLastResults, readResults, resultsPath, writeResults } from "./results.ts";
import { runJob, type PartResult } from "./run-job.ts";
import { estimateSeconds, runSchedule } from "./schedule.ts";
import { listPartsOfShard, parseShard } from "./shard.ts";
import { programsNeeded } from "./skips.ts";
import type { Suite } from "./suite.ts";
import { suites } from "./table.ts";
import { hashSubject, isWithin, listChanges, readTree, root } from "./tree.ts";

const usage = `usage: npm test
       npm run test:changed -- [--minutes N] [--workers N] [--list]
       npm run test:all -- [SUITE | PART-OF-A-PATH …] [--shard K/N] [--resume] [--workers N] [--list]
       npm run test:merge -- [RESULTS-FILE …]

--minutes N   start only what is expected to end in this time, and stop then
--shard K/N   run the K-th of N shares that take about equally long; test:merge joins their results
--resume      leave out the files that have passed on this tree; refused if a file has changed since
--workers N   how many tests with a cluster run at a time (1.5 for each core)
--list        show the suites that would run, and run nothing
`;

function refuse(message: string): never {
  process.stderr.write(`error: ${message}\n\n${usage}`);
  process.exit(2);
}

function parseCommand() {
  const flag = { type: "boolean", default: false } as const;
  const text = { type: "string" } as const;
  const options = { minutes: text, workers: text, shard: text, resume: flag, list: flag, help: flag } as const;
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return refuse((error as Error).message);
  }
}

const { values, positionals } = parseCommand();
const [mode = "quick", ...names] = positionals;
const workers = Number(values.workers ?? availableParallelism() * costs.core);
const limitSeconds = Number(values.minutes ?? Infinity) * 60;
const shard = values.shard === undefined ? undefined : parseShard(values.shard);
if (values.help) {
  process.stdout.write(usage);
  process.exit(0);
}
if (!(workers > 0)) refuse("--workers takes a number above 0");
if (Number.isNaN(limitSeconds)) refuse("--minutes takes a number");
if (shard === null) refuse("--shard takes K/N with K from 1 to N, such as 2/4");
if (mode !== "all" && (names.length > 0 || values.resume || shard !== undefined))
  refuse("names, --shard and --resume belong to test:all");
if (mode !== "changed" && values.minutes !== undefined) refuse("--minutes belongs to test:changed");
// These variables change how many cases a property test tries, so the record would call another test passed.
for (const variable of ["AETHER_STORIES", "AETHER_PROPERTY_RUNS"])
  if (mode === "all" && variable in process.env)
    refuse(`${variable} is set; unset it, or run the file with \`npm test -- FILE\``);

useTools();
// The record holds the times and passes of whole suites, so test:all never runs their short forms.
process.env["AETHER_TESTS"] = mode === "all" ? "all" : "short";
const tree = readTree();
const record = readRecord();
const passedBefore = values.resume ? readPassesToResume() : {};
const isNamed = (name: string, suite: Suite, part: string): boolean =>
  suites.some((one) => one.name === name) ? suite.name === name : part.includes(name);
for (const name of names) {
  if (!suites.some((suite) => listParts(suite, tree.files).some((part) => isNamed(name, suite, part))))
    refuse(`no suite is called ${name}, and no test file has that in its path; --list shows the suites`);
}

// The split comes before --resume leaves anything out, so that a shard that is resumed keeps its share.
const partsOfShard =
  shard &&
  listPartsOfShard(
    suites.flatMap((suite) => makeJobs(suite, listChosenParts(suite), record.seconds, false)),
    shard,
  );
const runs = suites.map(planSuite);
const results = new Map<string, PartResult>();
const ratios = mode === "changed" ? readRatios() : [];
const stop = new AbortController();
const secondsLeft = (): number => (stop.signal.aborted ? 0 : limitSeconds - process.uptime());
let isInterrupted = false;
/** The files that differed from the tree at the end of some job. Once there is one, nothing more is recorded. */
const changedFiles = new Set<string>();

if (values.list) for (const run of runs.filter(({ jobs }) => jobs.length > 0)) console.log(formatPlan(run));
else await runSuites();

function readPassesToResume(): Readonly<Record<string, number>> {
  const last = readLastResults();
  if (last !== null && last.tree !== tree.hash)
    refuse(
      `the last run was on tree ${last.tree}, and files have changed since; undo the change, or start again without --resume`,
    );
  return readResults(tree).passed;
}

function isDue(suite: Suite): boolean {
  if (mode === "all") return true;
  if (mode === "quick") return suite.when === "first";
  if (suite.when !== undefined) return suite.when === "always";
  return record.passed[suite.name]?.subject !== hashSubject(suite, tree);
}

/** The test files and checks of the suite that the command and its names ask for. */
function listChosenParts(suite: Suite): readonly string[] {
  if (!isDue(suite)) return [];
  return listParts(suite, tree.files).filter((part) => names.length === 0 || names.some((name) => isNamed(name, suite, part)));
}

function planSuite(suite: Suite): SuiteRun {
  const wanted = listChosenParts(suite)
    .filter((part) => partsOfShard?.has(part) ?? true)
    .filter((part) => passedBefore[part] === undefined);
  const lacking = new Map(
    Object.entries(mode === "all" ? {} : programsNeeded)
      .filter(([program]) => !isOnPath(program))
      .flatMap(([program, paths]) =>
        wanted.filter((part) => paths.some((path) => isWithin(part, path))).map((part) => [part, program]),
      ),
  );
  const parts = wanted.filter((part) => !lacking.has(part));
  return { suite, lacking, jobs: makeJobs(suite, parts, record.seconds, mode !== "all", workers) };
}

function formatPlan({ suite, jobs }: SuiteRun): string {
  const minutes = (estimateSeconds(jobs, workers) / 60).toFixed(1);
  return `${suite.name.padEnd(22)}${String(jobs.flatMap(({ parts }) => parts).length).padStart(4)} files ${minutes.padStart(5)} min  ${suite.about}`;
}

async function runSuites(): Promise<void> {
  const jobs = runs.flatMap((run) => run.jobs);
  if (mode === "all") forgetPasses(jobs);
  if (jobs.some(({ kind }) => kind === "process")) build();
  process.env["AETHER_TESTS_BUILT"] = "yes";
  // What was installed reaches the disk now, and not while tests wait for their own syncs.
  spawnSync("sync", ["-f", root], { timeout: 60_000 });
  setMaxListeners(0, stop.signal);
  if (limitSeconds < Infinity) setTimeout(() => stop.abort(), Math.max(0, secondsLeft()) * 1_000).unref();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
    process.once(signal, () => {
      isInterrupted = true;
      stop.abort();
    });
  }
  const groups =
    mode === "changed"
      ? runs.map((run) => ({ jobs: run.jobs, isRequired: run.suite.when === "always" }))
      : [{ jobs: jobs.toSorted((a, b) => rank(b) - rank(a)), isRequired: true }];
  await runSchedule({ groups, workers, secondsLeft, ratios: () => ratios, run: runAndRemember });
  if (mode === "quick") writeRatios(ratios);
  const { text, hasFailed } = formatSummary(mode, runs, results);
  console.log(`\n${text}`);
  if (changedFiles.size > 0)
    console.log(`Later results are not recorded, because the tree changed: ${[...changedFiles].join(", ")}\n`);
  if (shard !== undefined) console.log(`The results for \`npm run test:merge\` are in ${resultsPath}\n`);
  const outcome = describeOutcome(hasFailed);
  console.log(`${outcome} after ${Math.round(process.uptime())} s`);
  process.exitCode = outcome === "passed" ? 0 : 1;
}

/** Without a limit, priority does not matter. Checks fail soonest, long jobs must not start last, and one that runs alone empties the pool. */
function rank({ kind, cost, seconds }: Job): number {
  if (kind === "check" || kind === "image") return 1e9;
  return cost === costs.alone ? -1 : seconds;
}

function describeOutcome(hasFailed: boolean): string {
  if (hasFailed) return "FAILED";
  if (isInterrupted) return "interrupted";
  return changedFiles.size > 0 ? "not recorded" : "passed";
}

async function runAndRemember(job: Job): Promise<void> {
  const { seconds, log, parts } = await runJob(job, stop.signal);
  if (stop.signal.aborted) return;
  const hasPassed = [...parts.values()].every(({ passed }) => passed);
  if (!hasPassed) process.stdout.write(readFileSync(log));
  console.log(
    `${hasPassed ? "ok    " : "FAILED"} ${seconds.toFixed(0).padStart(4)} s  ${job.suite}: ${job.kind === "image" ? "image " : ""}${job.name}`,
  );
  for (const [part, result] of parts) results.set(part, result);
  // Short jobs and those that were skipped say little about this computer's speed.
  if (hasPassed && job.kind !== "image" && Math.min(seconds, job.seconds) >= 10) ratios.push(seconds / job.seconds);
  if (mode === "all") remember(parts);
}

/** The files that this run is to try count as open again, so that --resume runs them if this run is interrupted. */
function forgetPasses(jobs: readonly Job[]): void {
  const kept = readResults(tree);
  for (const part of jobs.flatMap(({ parts }) => parts)) delete kept.passed[part];
  writeResults(kept);
}

/** The results are written after each job, so that a run that is killed loses nothing. */
function remember(parts: ReadonlyMap<string, PartResult>): void {
  // The job may have read a changed file, and the bundles were built before the change. Such a result is true of neither tree.
  for (const file of listChanges(tree, readTree())) changedFiles.add(file);
  if (changedFiles.size > 0) return;
  const kept = readResults(tree);
  for (const [part, result] of parts) {
    if (!result.passed && !kept.failed.includes(part)) kept.failed.push(part);
    if (result.passed && listUnacceptedSkips(result).length === 0) kept.passed[part] = roundSeconds(result.seconds);
  }
  writeResults(kept);
  // A shard leaves the record to test:merge. New times in the record would give the next shard another split.
  if (shard === undefined) recordResults(tree, kept.passed, kept.failed);
}

function roundSeconds(seconds: number): number {
  return seconds < 10 ? Math.ceil(seconds * 10) / 10 : Math.round(seconds);
}
