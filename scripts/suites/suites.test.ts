import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { listParts, makeJobs, type Job } from "./jobs.ts";
import { readRecord } from "./record.ts";
import { formatSummary } from "./report.ts";
import { evaluateParts, type PartResult } from "./run-job.ts";
import { estimateSeconds, runSchedule } from "./schedule.ts";
import { listPartsOfShard } from "./shard.ts";
import { programsNeeded } from "./skips.ts";
import type { Suite } from "./suite.ts";
import { suites } from "./table.ts";
import { findOwners, hashSubject, isTest, isWithin, listFiles, listTests, readTree, root } from "./tree.ts";

const suite: Suite = { name: "one", about: "", process: ["a"], covers: ["a", "scripts"] };
const job = (name: string, seconds: number, more: Partial<Job> = {}): Job => ({
  suite: "one",
  name,
  kind: "process",
  parts: [name],
  cost: 1,
  seconds,
  ...more,
});

describe("the table of suites", () => {
  const files = listFiles();

  it("gives every test file to exactly one suite, also one that nobody has listed", () => {
    const tests = [...files.filter(isTest), "packages/new/src/a.test.ts", "packages/new/src/a.process.test.ts"];
    expect(tests.filter((file) => findOwners(file).length !== 1)).toEqual([]);
  });

  it("names only paths that exist, and no suite without tests", () => {
    const paths = suites.flatMap(({ unit = [], process = [], covers }) => [...unit, ...process, ...covers]);
    const named = new Set([...paths, ...Object.values(programsNeeded).flat()]);
    expect([...named].filter((path) => !files.some((file) => isWithin(file, path)))).toEqual([]);
    expect(suites.filter((one) => listTests(one, files).length === 0)).toEqual([]);
  });

  it.for([
    ["maintenance/rollout", ["rollouts", "hosts"]],
    ["maintenance/operation", ["rollouts", "migrations", "flips", "sites", "bundles", "hosts", "old-releases", "workloads"]],
    ["migration/vm", ["migrations"]],
    ["migration/volume", ["migrations", "sites"]],
    ["scheduling/plan", ["workloads"]],
  ] as const)("makes suites due when the rules in %s change", ([folder, due]) => {
    const rules = `packages/core/src/${folder}/new-rule.ts`;
    const covering = suites.filter(({ covers }) => covers.some((path) => isWithin(rules, path)));
    expect(covering.map(({ name }) => name)).toEqual(expect.arrayContaining([...due]));
  });

  it.for([2, 4])("falls into %i shards that hold each file once and take about equally long", (count) => {
    const { seconds } = readRecord();
    const jobs = suites.flatMap((one) => makeJobs(one, listParts(one, files), seconds, false));
    const shares = Array.from({ length: count }, (_, index) => listPartsOfShard(jobs, { number: index + 1, count }));
    const allParts = suites.flatMap((one) => listParts(one, files));
    expect(shares.flatMap((share) => [...share]).toSorted()).toEqual(allParts.toSorted());
    const jobsOf = (share: ReadonlySet<string>) => jobs.filter(({ parts }) => parts.some((part) => share.has(part)));
    const times = shares.map((share) =>
      estimateSeconds(
        jobsOf(share).toSorted((a, b) => a.cost - b.cost || b.seconds - a.seconds),
        3,
      ),
    );
    expect(Math.max(...times) / Math.min(...times)).toBeLessThan(1.4);
  });
});

it("a subject changes with what the suite covers and with its own tests, and with nothing else", () => {
  const top = mkdtempSync(join(tmpdir(), "aether-subject-"));
  onTestFinished(() => rmSync(top, { recursive: true }));
  writeFileSync(join(top, ".gitignore"), "dist/\n");
  const hash = (): string => hashSubject(suite, readTree(top), [suite]);
  const changesIt = (file: string): boolean => {
    const before = hash();
    mkdirSync(dirname(join(top, file)), { recursive: true });
    writeFileSync(join(top, file), before);
    return hash() !== before;
  };
  const others = ["ab/x.ts", "a/dist/x.js", "a/x.test.ts", "scripts/suites/record.json"];
  expect(["a/x.ts", "a/x.ts", "a/x.process.test.ts", ...others].filter(changesIt)).toEqual([
    "a/x.ts",
    "a/x.ts",
    "a/x.process.test.ts",
  ]);
});

it("unit tests run in batches, process tests one by one, the longest first and after their image", () => {
  const seconds = { "a.test.ts": 50, "b.test.ts": 30, "c.test.ts": 20, "d.process.test.ts": 100 };
  const jobs = makeJobs({ ...suite, image: "guest" }, Object.keys(seconds), seconds, false);
  expect(jobs.map(({ parts, after }) => [parts, after])).toEqual([
    [[], undefined],
    [["d.process.test.ts"], "guest"],
    [["a.test.ts", "b.test.ts"], "guest"],
    [["c.test.ts"], "guest"],
  ]);
});

it("the first suite has few batches, which get shorter, and still one for each worker", () => {
  const seconds = Object.fromEntries(Array.from({ length: 90 }, (_, index) => [`${index}.test.ts`, 10]));
  const batchesFor = (workers: number) => makeJobs({ ...suite, when: "first" }, Object.keys(seconds), seconds, false, workers);
  expect(batchesFor(3).map((batch) => batch.seconds)).toEqual([220, 170, 120, 90, 90, 90, 90, 30]);
  expect(batchesFor(10)).toHaveLength(10);
});

describe("the schedule", () => {
  /** On a clock of its own, and a computer that takes `slowness` times as long. The first group is required. */
  async function listStarts(
    groups: readonly (readonly Job[])[],
    workers: number,
    limit = Infinity,
    slowness = 1,
  ): Promise<string[]> {
    const starts: string[] = [];
    const ratios: number[] = [];
    const running: { at: number; end: () => void }[] = [];
    let now = 0;
    let isDone = false;
    void runSchedule({
      groups: groups.map((jobs, at) => ({ jobs, isRequired: at === 0 })),
      workers,
      secondsLeft: () => limit - now,
      ratios: () => ratios,
      run: ({ name, seconds }) => {
        starts.push(`${name}@${now}`);
        return new Promise((end) => running.push({ at: now + seconds * slowness, end }));
      },
    }).then(() => (isDone = true));
    while (!isDone) {
      const first = running.sort((a, b) => a.at - b.at).shift();
      now = first?.at ?? now;
      ratios.push(slowness);
      first?.end();
      await new Promise(setImmediate);
    }
    return starts;
  }

  it("starts as many jobs as their costs allow, and nothing beside one that runs alone", async () => {
    const jobs = [
      job("a", 10, { cost: 1.5 }),
      job("b", 20, { cost: 0.5 }),
      job("c", 5),
      job("d", 5, { cost: Infinity }),
      job("e", 1),
    ];
    expect(await listStarts([jobs], 2)).toEqual(["a@0", "b@0", "c@10", "d@20", "e@25"]);
  });

  it("runs other jobs while one waits for its image", async () => {
    const groups = [[job("image", 10), job("a", 5, { after: "image" })], [job("b", 30)]];
    expect(await listStarts(groups, 2)).toEqual(["image@0", "b@0", "a@10"]);
  });

  it("leaves a suite that does not fit, and takes a later one that does", async () => {
    const groups = [[job("a", 10)], [job("b", 50), job("c", 50)], [job("d", 80)]];
    expect(await listStarts(groups, 1, 100)).toEqual(["a@0", "d@10"]);
  });

  it("leaves more on a computer that has proved slow, but begins what is required", async () => {
    const groups = [[job("a", 10)], [job("b", 80)], [job("c", 30)]];
    expect(await listStarts(groups, 1, 100, 2)).toEqual(["a@0", "c@20"]);
    expect(await listStarts(groups, 1, 5)).toEqual(["a@0"]);
  });
});

describe("the verdict", () => {
  const judge = (succeeded: boolean, statuses: Readonly<Record<string, string>>): boolean[] => {
    const files = Object.entries(statuses).map(([name, status]) => ({
      name: join(root, name),
      status,
      startTime: 0,
      endTime: 1,
      assertionResults: [],
    }));
    return [...evaluateParts(job("", 1, { parts: ["a", "b"] }), succeeded, files, 1).values()].map(({ passed }) => passed);
  };
  const summarize = (mode: string, result?: Partial<PartResult>) =>
    formatSummary(
      mode,
      [{ suite, jobs: [job("a", 1)], lacking: new Map() }],
      new Map(result === undefined ? [] : [["a", { passed: true, seconds: 1, skipped: [], ...result }]]),
    );

  it("fails a file that failed or did not run, and all files of a vitest that failed outside them", () => {
    expect(judge(false, { a: "passed", b: "failed" })).toEqual([true, false]);
    expect(judge(true, { a: "passed" })).toEqual([true, false]);
    expect(judge(false, { a: "passed", b: "passed" })).toEqual([false, false]);
    expect(summarize("changed", { passed: false }).hasFailed).toBe(true);
  });

  it("ends with the first failed test of a file, and with both ends of a long message", () => {
    const steps = Array.from({ length: 100 }, (_, step) => `step ${step}`);
    const failureMessages = [["aether deploy", ...steps, "error: no quorum", "    at deploy (a.ts:1)"].join("\n")];
    const assertionResults = [
      { status: "passed", fullName: "boots" },
      { status: "failed", fullName: "deploys", failureMessages },
      { status: "failed", fullName: "serves", failureMessages: ["an earlier step has failed"] },
    ];
    const file = { name: join(root, "a"), status: "failed", startTime: 0, endTime: 1, assertionResults };
    const { text } = summarize("changed", evaluateParts(job("a", 1), false, [file], 1).get("a"));
    expect(text).toMatch(/\n {2}a\n {4}deploys\n {4}aether deploy\n.*…\n.*step 99\n {4}error: no quorum\n$/s);
    expect(text).not.toContain("step 50");
  });

  it("names a skip everywhere, and fails on it in test:all unless it is accepted", () => {
    const skipped = ["needs QEMU"];
    expect(summarize("quick", { skipped })).toEqual({ hasFailed: false, text: expect.stringContaining("a: needs QEMU") });
    expect(summarize("all", { skipped }).hasFailed).toBe(true);
    expect(summarize("all", { skipped: ["on the real aws (AETHER_SMOKE=yes and its credentials)"] }).hasFailed).toBe(false);
  });

  it("names what there was no time for, and does not fail for it", () => {
    expect(summarize("changed")).toEqual({ hasFailed: false, text: expect.stringContaining("one: 1 of 1 files") });
  });
});
