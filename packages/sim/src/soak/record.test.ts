import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { blockOf, evidencePage } from "../page.ts";
import { putRecord, readRecords, type SoakRecord, soakPage } from "./record.ts";
import { Soak } from "./soak.ts";

const record = (run: string, runs: number): SoakRecord => ({
  run,
  commit: "0123456789abcdef",
  machine: "a machine",
  from: 1,
  to: runs,
  runs,
  broken: [],
  virtualS: 3_600,
  steps: 10,
  wallS: 60,
  cpuS: 120,
  counts: { "faults.crashes": 2, "clients.done": 5 },
});

describe("records of soaks", () => {
  let folder = "";
  beforeAll(async () => (folder = await mkdtemp(join(tmpdir(), "soak-"))));
  afterAll(() => rm(folder, { recursive: true }));

  it("are added one by one, also at once, and a run that goes on replaces its own", async () => {
    const path = join(folder, "soak.json");
    expect(await readRecords(path)).toEqual([]);
    await putRecord(record("a", 1), path);
    await Promise.all(["b", "c", "d"].map((run) => putRecord(record(run, 1), path)));
    await putRecord(record("a", 7), path);
    const records = await readRecords(path);
    expect(Object.fromEntries(records.map(({ run, runs }) => [run, runs]))).toEqual({ a: 7, b: 1, c: 1, d: 1 });
    expect(records).toHaveLength(4);
    expect(await readdir(folder)).toEqual(["soak.json"]);
  });

  it("are shown as sums", () => {
    const page = soakPage([record("a", 1_000), record("b", 234)]);
    expect(page).toContain("| runs | 1,234 |");
    expect(page).toContain("| hours of virtual time | 2 |");
    expect(page).toMatch(/\| crashes of a process.* \| 4 \|/);
    expect(page).toContain("| client requests | 10 |");
  });

  it("fit what docs/evidence.md says", async () => {
    expect(blockOf(await readFile(evidencePage, "utf8"), "soak")).toBe(soakPage(await readRecords()));
  });
});

/** Workers load the whole product before their first run; a crowded machine takes its time over that. */
const soakMs = 300_000;

describe("a soak", { timeout: soakMs }, () => {
  it("runs as many seeds as it is told and counts what happened in them", async () => {
    const soak = new Soak({ from: 21, cores: 2, runs: 3, minutes: 10, keepGoing: false });
    await soak.run();
    const { from, to, runs, broken, steps, counts } = soak.record({ commit: "c", machine: "m" });
    expect({ from, to, runs, broken }).toEqual({ from: 21, to: 23, runs: 3, broken: [] });
    expect(steps).toBeGreaterThan(1_000);
    expect(counts["history.applied"]).toBeGreaterThan(10);
  });

  it("begins no further run when it is told to end", async () => {
    const soak = new Soak({ from: 21, cores: 1, runs: 1_000, minutes: 10, keepGoing: false });
    const running = soak.run();
    soak.end();
    await running;
    expect(soak.record({ commit: "c", machine: "m" }).runs).toBeLessThanOrEqual(1);
  });
});
