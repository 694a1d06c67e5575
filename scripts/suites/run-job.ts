/** Runs one job as a child process, and reads what vitest reports of it. */
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { checkEnvironment, checks, type Job } from "./jobs.ts";
import { endLeftovers, markedPath } from "./leftovers.ts";
import { workFolder } from "./record.ts";
import { root } from "./tree.ts";

export interface PartResult {
  readonly passed: boolean;
  readonly seconds: number;
  /** Titles of tests. */
  readonly skipped: readonly string[];
  /** The title and the message of the first test that failed. Later ones often only follow from it. */
  readonly firstFailure?: string | undefined;
}

export interface JobResult {
  readonly seconds: number;
  /** The file with all that it printed. */
  readonly log: string;
  /** Empty if it was stopped. */
  readonly parts: ReadonlyMap<string, PartResult>;
}

/** The fields of vitest's JSON report that are read. */
export interface FileReport {
  readonly name: string;
  readonly status: string;
  readonly startTime: number;
  readonly endTime: number;
  /** Why the file failed outside its tests. */
  readonly message?: string;
  readonly assertionResults: readonly {
    readonly status: string;
    readonly fullName: string;
    readonly failureMessages?: readonly string[];
  }[];
}

export async function runJob(job: Job, stop: AbortSignal): Promise<JobResult> {
  mkdirSync(workFolder, { recursive: true });
  const log = join(workFolder, `${job.name.replaceAll(/[^\w.]+/g, "-")}.log`);
  const report = `${log}.json`;
  rmSync(report, { force: true });
  const began = performance.now();
  // A file and no pipe: a daemon that a failed test leaves behind would keep a pipe open.
  const output = openSync(log, "w");
  const mark = randomUUID();
  const child = spawn(process.execPath, listArguments(job, report), {
    cwd: root,
    env: { ...(job.kind === "check" && checkEnvironment), ...process.env, PATH: markedPath(mark) },
    stdio: ["ignore", output, output],
    detached: true,
  });
  closeSync(output);
  const kill = (): void => void (child.pid !== undefined && process.kill(-child.pid, "SIGKILL"));
  stop.addEventListener("abort", kill);
  const [code] = await once(child, "exit");
  stop.removeEventListener("abort", kill);
  const seconds = (performance.now() - began) / 1_000;
  if (stop.aborted || code !== 0) endLeftovers(mark);
  if (stop.aborted) return { seconds, log, parts: new Map() };
  const files = existsSync(report) ? (JSON.parse(readFileSync(report, "utf8")) as { testResults: FileReport[] }).testResults : [];
  return { seconds, log, parts: evaluateParts(job, code === 0, files, seconds) };
}

export function evaluateParts(
  job: Job,
  succeeded: boolean,
  files: readonly FileReport[],
  seconds: number,
): Map<string, PartResult> {
  // An unhandled error fails vitest and none of its files. Then none counts as passed.
  const isExplained = succeeded || files.some(({ status }) => status === "failed");
  const inTests = (file?: FileReport): number => (file === undefined ? 0 : (file.endTime - file.startTime) / 1_000);
  const overhead = Math.max(0, seconds - files.reduce((sum, file) => sum + inTests(file), 0)) / job.parts.length;
  return new Map(
    job.parts.map((part) => {
      const file = files.find(({ name }) => relative(root, name) === part);
      const passed = job.kind === "check" ? succeeded : isExplained && file?.status === "passed";
      const skipped = (passed ? (file?.assertionResults ?? []) : []).filter(({ status }) => status !== "passed");
      const firstFailure = file && describeFirstFailure(file);
      return [
        part,
        { passed, seconds: inTests(file) + overhead, skipped: skipped.map(({ fullName }) => fullName), firstFailure },
      ];
    }),
  );
}

function describeFirstFailure({ assertionResults, message }: FileReport): string | undefined {
  const failed = assertionResults.find(({ status }) => status === "failed");
  if (failed === undefined) return message || undefined;
  return [failed.fullName, ...(failed.failureMessages ?? [])].join("\n");
}

function listArguments({ kind, name, parts }: Job, report: string): readonly string[] {
  if (kind === "check") return checks[name] ?? [];
  if (kind === "image") return ["scripts/suites/build-image.ts", name];
  const vitest = ["node_modules/vitest/vitest.mjs", "run", "--maxWorkers", "1"];
  const reporters = ["--reporter", "default", "--reporter", "json", `--outputFile.json=${report}`];
  return [...vitest, ...reporters, "--project", kind, ...parts.map((part) => join(root, part))];
}
