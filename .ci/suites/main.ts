/** `npm test`, `npm run test:changed` and `npm run test:all`. See docs/internals/testing.md. */
import { spawnSync } from "node:child_process";
import { setMaxListeners } from "node:events";
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { setup as build } from "../build-first.ts";
import { isOnPath, useTools } from "../tools/environment.ts";
import { checks, costs, makeJobs, type Job } from "./jobs.ts";
import { readProgress, readRecord, writeProgress, writeRecord } from "./record.ts";
import { formatSummary, listUnacceptedSkips, type SuiteRun } from "./report.ts";
import { runJob, type PartResult } from "./run-job.ts";
import { estimateSeconds, runSchedule } from "./schedule.ts";
import { programsNeeded } from "./skips.ts";
import type { Suite } from "./suite.ts";
import { suites } from "./table.ts";
import { hashSubject, isWithin, listFiles, listTests, root } from "./tree.ts";

const usage = `usage: npm test
       npm run test:changed -- [--minutes N] [--workers N] [--list]
       npm run test:all -- [SUITE | PART-OF-A-PATH …] [--resume] [--workers N] [--list]

--minutes N   start only what is expected to end in this time, and stop then
--resume      leave out the files that have passed in earlier runs of test:all
--workers N   how many tests with a cluster run at a time (1.5 for each core)
--list        show the suites that would run, and run nothing
`;

function refuse(message: string): never {
  process.stderr.write(`error: ${message}\n\n${usage}`);
  process.exit(2);
}

function parseCommand() {
  const flag = { type: "boolean", default: false } as const;
  const options = { minutes: { type: "string" }, workers: { type: "string" }, resume: flag, list: flag, help: flag } as const;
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
if (values.help) {
  process.stdout.write(usage);
  process.exit(0);
}
if (!(workers > 0)) refuse("--workers takes a number above 0");
if (Number.isNaN(limitSeconds)) refuse("--minutes takes a number");
if (mode !== "all" && (names.length > 0 || values.resume)) refuse("names and --resume belong to test:all");
if (mode !== "changed" && values.minutes !== undefined) refuse("--minutes belongs to test:changed");

useTools();
// The record holds the times and passes of whole suites, so test:all never runs their short forms.
process.env["AETHER_TESTS"] = mode === "all" ? "all" : "short";
const files = listFiles();
const record = readRecord();
const progress = readProgress();
const listParts = (suite: Suite): readonly string[] => [
  ...(suite.when === "first" ? Object.keys(checks) : []),
  ...listTests(suite, files),
];
const known = new Set(suites.flatMap((suite) => [suite.name, ...listParts(suite)]));
const isNamed = (name: string, suite: Suite, part: string): boolean =>
  suites.some((one) => one.name === name) ? suite.name === name : part.includes(name);
for (const name of names) {
  if (!suites.some((suite) => listParts(suite).some((part) => isNamed(name, suite, part))))
    refuse(`no suite is called ${name}, and no test file has that in its path; --list shows the suites`);
}

const runs = suites.map(planSuite);
const results = new Map<string, PartResult>();
const ratios = mode === "changed" ? [...progress.ratios] : [];
const stop = new AbortController();
const secondsLeft = (): number => (stop.signal.aborted ? 0 : limitSeconds - process.uptime());
let isInterrupted = false;

if (values.list) for (const run of runs.filter(({ jobs }) => jobs.length > 0)) console.log(formatPlan(run));
else await runSuites();

function planSuite(suite: Suite): SuiteRun {
  const subject = mode === "quick" ? "" : hashSubject(suite, files);
  const isDue = {
    quick: suite.when === "first",
    changed: suite.when === "always" || (suite.when === undefined && record.passed[suite.name] !== subject),
    all: true,
  }[mode];
  const wanted = (isDue ? listParts(suite) : [])
    .filter((part) => names.length === 0 || names.some((name) => isNamed(name, suite, part)))
    .filter((part) => !values.resume || progress.passed[part] === undefined);
  const lacking = new Map(
    Object.entries(mode === "all" ? {} : programsNeeded)
      .filter(([program]) => !isOnPath(program))
      .flatMap(([program, paths]) =>
        wanted.filter((part) => paths.some((path) => isWithin(part, path))).map((part) => [part, program]),
      ),
  );
  const parts = wanted.filter((part) => !lacking.has(part));
  return { suite, subject, lacking, jobs: makeJobs(suite, parts, record.seconds, mode !== "all") };
}

function formatPlan({ suite, jobs }: SuiteRun): string {
  const minutes = (estimateSeconds(jobs, workers) / 60).toFixed(1);
  return `${suite.name.padEnd(19)}${String(jobs.flatMap(({ parts }) => parts).length).padStart(4)} files ${minutes.padStart(5)} min  ${suite.about}`;
}

async function runSuites(): Promise<void> {
  const jobs = runs.flatMap((run) => run.jobs);
  if (mode === "all") {
    for (const part of jobs.flatMap(({ parts }) => parts)) delete progress.passed[part];
    writeProgress(progress);
  }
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
  // Without a limit, priority does not matter. Checks fail soonest, long jobs must not start last, and one that runs alone empties the pool.
  const rank = ({ kind, cost, seconds }: Job): number =>
    kind === "check" || kind === "image" ? 1e9 : cost === costs.alone ? -1 : seconds;
  const groups =
    mode === "changed"
      ? runs.map((run) => ({ jobs: run.jobs, isRequired: run.suite.when === "always" }))
      : [{ jobs: jobs.toSorted((a, b) => rank(b) - rank(a)), isRequired: true }];
  await runSchedule({ groups, workers, secondsLeft, ratios: () => ratios, run: runAndRemember });
  if (mode === "quick") writeProgress({ ...readProgress(), ratios });
  const { text, hasFailed } = formatSummary(mode, runs, results);
  console.log(
    `\n${text}\n${hasFailed ? "FAILED" : isInterrupted ? "interrupted" : "passed"} after ${Math.round(process.uptime())} s`,
  );
  process.exitCode = hasFailed || isInterrupted ? 1 : 0;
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
  if (mode === "all") remember(job, parts);
}

/** After each job, so that a run that is killed loses nothing. A suite is recorded when all its files have passed on the same subject. */
function remember(job: Job, parts: ReadonlyMap<string, PartResult>): void {
  const { suite, subject } = runs.find((run) => run.suite.name === job.suite)!;
  for (const [part, result] of parts) {
    if (result.passed && listUnacceptedSkips(result).length === 0) {
      progress.passed[part] = subject;
      record.seconds[part] = result.seconds < 10 ? Math.ceil(result.seconds * 10) / 10 : Math.round(result.seconds);
    } else if (!result.passed) delete record.passed[suite.name];
  }
  if (listParts(suite).every((part) => progress.passed[part] === subject)) record.passed[suite.name] = subject;
  writeProgress(progress);
  writeRecord(record, known);
}
