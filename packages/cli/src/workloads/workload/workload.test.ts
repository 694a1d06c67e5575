import { describe, expect, it } from "vitest";
import { AuctionWon, type Bid } from "@aether/core/internal/workloads/auction/events";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { retryMs } from "@aether/core/internal/scheduling/workload/show";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import type { Api } from "../../base/context/api.ts";
import { Evacuation } from "../../base/placement/evacuation.ts";
import { painter } from "../../base/terminal/shell.ts";
import { describeAuction, renderAuction } from "./auction.ts";
import { readWorkloadFile } from "./file.ts";
import { evaluateOutcome } from "./outcome.ts";
import { migrationText } from "./show.ts";

const instance = (more: Partial<InstanceShown> = {}) =>
  ({
    name: "web.0",
    placement: "web.0.a",
    workload: "web",
    node: "n1",
    state: "running",
    message: "",
    revision: 2,
    run: 2,
    restarts: 0,
    ...more,
  }) as InstanceShown;
const workload = (more: Partial<WorkloadShown>) =>
  ({
    name: "web",
    type: "service",
    state: "degraded",
    revision: 2,
    run: 2,
    spec: specOf(),
    waiting: null,
    instances: [],
    earlier: [],
    volumes: [],
    ...more,
  }) as WorkloadShown;
const waitingFor = (reason: string) => ({
  instances: 1,
  reasons: [{ reason, nodes: 1, text: reason }],
  auction: null,
  retry: "",
});

describe("a followed start", () => {
  const start = { runsNow: false, changed: true, restartsBefore: new Map([["web.0.a", 7]]) };
  it.each<[string, Partial<WorkloadShown>, string]>([
    ["one crash", { instances: [instance({ state: "restarting", restarts: 1 })] }, "pending"],
    ["a crash loop", { instances: [instance({ state: "restarting", restarts: 8 })] }, "broken"],
    ["crashes before the command", { instances: [instance({ state: "restarting", restarts: 7 })] }, "pending"],
    ["crashes of the old revision", { instances: [instance({ state: "restarting", restarts: 9, revision: 1 })] }, "pending"],
    ["a job with attempts left", { type: "job", instances: [instance({ state: "restarting", restarts: 2 })] }, "pending"],
    ["a failed job", { type: "job", state: "failed", instances: [instance({ state: "failed" })] }, "broken"],
    ["a job that queues behind itself", { type: "job", instances: [instance()], waiting: waitingFor("cpu") }, "pending"],
    ["a refusal with other nodes to try", { earlier: [instance({ state: "refused" })] }, "pending"],
    ["a refusal by the last node", { earlier: [instance({ state: "refused" })], waiting: waitingFor("avoided") }, "broken"],
    ["another operator's stop", { state: "stopping" }, "stopped"],
  ])("judges %s", (_what, shown, is) => {
    expect(evaluateOutcome(workload(shown), start).is).toBe(is);
  });

  it("waits as long as a node's trial may take", () => {
    const reasons = [{ reason: "late", nodes: 1, text: "late", detail: "n1: it is still checking container" }];
    expect(evaluateOutcome(workload({ waiting: { ...waitingFor("late"), reasons } }), start).holdMs).toBeGreaterThan(70_000);
  });

  it("of an unchanged file waits for the next auction, because a node may have been mended", () => {
    const shown = workload({ waiting: { ...waitingFor("secret"), auction: "9-0" } });
    expect(evaluateOutcome(shown, start).holdMs).toBeLessThan(retryMs);
    expect(evaluateOutcome(shown, { ...start, changed: false }).holdMs).toBeGreaterThan(retryMs);
  });
});

it.each<[Bid, string]>([
  [["n2", 900, 1, 30, 0, 5], "by spread"],
  [["n2", 799, 0, 40, 0, 5], "with the highest bid"],
  [["n2", 800, 0, null, 0, 1], "a tie with n2 by its thermal margin"],
  [["n2", 800, 0, 30, 2, 1], "a tie with n2 by quieter neighbours"],
  [["n2", 800, 0, 30, 0, null], "a tie with n2 by its SSD wear"],
  [["n2", 800, 0, 30, 0, 5], "a tie with n2 by the hash"],
])("an auction against %j is won %s", (rival, words) => {
  const asked = { n: 0, formula: 1, revision: 1, resources: specOf().template.resources, asked: 9, placement: "web.0.a" };
  const won = AuctionWon.of("web", { ...asked, bids: [["n1", 800, 0, 30, 0, 5], rival], others: [{ reason: "late", nodes: 7 }] });
  const text = renderAuction(describeAuction({ index: 9, at: 1 }, won), { paint: painter(false), columns: 80 });
  expect(text).toMatch(new RegExp(`n1 +800 +█{20}░{5} [^]*\nn1 won ${words}.*\n  late: 7 nodes`));
});

it("an auction shows what load has cost a node", () => {
  const asked = { n: 0, formula: 2, revision: 1, resources: specOf().template.resources, asked: 2, placement: "web.0.a" };
  const bids: Bid[] = [
    ["n1", 703, 0, null, 0, null, [703, 4, 0, 0]],
    ["n2", 478, 0, null, 0, null, [752, 180, 70, 0]],
  ];
  const won = AuctionWon.of("web", { ...asked, bids, busy: { least: 2, mean: 44, most: 85 }, others: [] });
  const text = renderAuction(describeAuction({ index: 9, at: 1 }, won), { paint: painter(false), columns: 80 });
  expect(text).toMatch(/ROOM +LOAD +PRESSURE +STARTING[^]*n2 +478 +[█░]+ +752 +180% +70% +0%/);
  expect(text).toContain("n1 won with the highest bid: load lowered that of n2 from 752 to 478");
});

const cannotMigrate = `cannot migrate: no room; to stop it: aether node drain ${instance().node} --deadline 1m`;
const machine = (migration: object): Partial<WorkloadShown> => ({
  instances: [{ ...instance(), migration: { operation: null, blocker: null, fault: null, holdsUpDrain: true, ...migration } }],
});

it.each<[Partial<WorkloadShown>, string, boolean]>([
  [{ waiting: waitingFor("memory") }, "waits for a node: memory", false],
  [{ ready: 1, desired: 2 }, "waits: 1 of web not ready, and max_unavailable is 1", false],
  [{ type: "job" }, "runs to its end", true],
  [
    { instances: [{ ...instance(), message: "it runs on while n2 loads revision 1" }] },
    "runs on while n2 loads revision 1",
    true,
  ],
  [machine({ operation: "0000000a" }), "migrates; see: aether operation show 0000000a", true],
  [machine({}), "waits for its turn to migrate", true],
  [machine({ fault: "no room" }), `runs on, and ${cannotMigrate}`, false],
])("a drain says once why an instance stays: %j", async (shown, words, busy) => {
  const told: string[] = [];
  const api = { call: async () => workload({ instances: [instance()], ...shown }) } as unknown as Api;
  const evacuation = new Evacuation(api, "n1", (line) => told.push(line));
  await evacuation.begin();
  await evacuation.poll();
  expect(await evacuation.poll()).toEqual({ text: "1 instance to go", advanced: false, busy });
  expect(told).toEqual([`web.0 ${words}`]);
});

it("a .jar in place of the workload file gets the line that runs it", async () => {
  await expect(readWorkloadFile("/srv/a.jar", undefined, {})).rejects.toMatchObject({
    hint: expect.stringContaining('artifact = "/srv/a.jar"'),
  });
});

it.each<[Partial<WorkloadShown>, string]>([
  [machine({}), "possible"],
  [machine({ fault: "no room" }), "possible; the last one has failed: no room"],
  [machine({ blocker: "it has stay = true", holdsUpDrain: false }), "not possible: it has stay = true; a drain stops it"],
  [machine({ blocker: "it has snapshots" }), "not possible: it has snapshots; a drain waits"],
  [machine({ rootDisk: "lost", holdsUpDrain: false }), "possible; if it fails, a drain stops it, and its root disk is lost"],
])("`workload show` says beforehand whether a machine can migrate: %#", (shown, words) => {
  expect(migrationText(workload(shown))).toBe(words);
});
