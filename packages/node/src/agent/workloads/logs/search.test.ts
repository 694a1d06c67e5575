import { writeFileSync } from "node:fs";
import type { LogSearchOrder } from "@aether/core/internal/workloads/exec/routes";
import type { SearchRecord } from "@aether/core/internal/workloads/logs/search";
import { beforeEach, expect, it } from "vitest";
import { collect } from "../runtime/testing/collect.ts";
import { searchLogs } from "./search.ts";
import { StoredLogs } from "./testing/stored-logs.ts";

const ofWeb = { application: "shop", scope: "web", tenant: "blue" };
let logs: StoredLogs;
let running: ReturnType<StoredLogs["add"]>;

beforeEach(() => {
  logs = new StoredLogs();
  const earlier = logs.add("web-r1.0.aa", ofWeb, "logs");
  running = logs.add("web-r2.1.bb", ofWeb);
  earlier.print(1, "one\n");
  running.print(2, "Two\n");
  earlier.print(3, "three\n");
  logs.add("db.0.cc", { ...ofWeb, scope: "db" }).print(4, "four\n");
  running.print(5, "five\n");
});

function begin(order: Partial<LogSearchOrder>, follows = () => true) {
  const selector = { names: ["web"], placements: [] };
  return searchLogs(
    logs.dataDir,
    { t: "log-search", node: "n1", follow: false, selector, ...order },
    { isOpen: () => true, follows },
  );
}
const parse = (chunk: Buffer): SearchRecord[] =>
  chunk
    .toString()
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as SearchRecord);
const textsOf = (chunks: readonly Buffer[]) => chunks.flatMap(parse).flatMap((each) => (each.kind === "line" ? each.text : []));
const find = async (order: Partial<LogSearchOrder>) => textsOf(await collect(begin(order)));

it("the releases of a service, and the services of an application, are merged by time", async () => {
  expect(await find({})).toEqual(["one", "Two", "three", "five"]);
  expect(await find({ selector: { application: "shop", names: [], placements: [] } })).toEqual([
    "one",
    "Two",
    "three",
    "four",
    "five",
  ]);
});

it("times, patterns, an instance and a limit narrow it", async () => {
  expect(await find({ sinceMs: logs.startMs + 2, untilMs: logs.startMs + 3 })).toEqual(["Two", "three"]);
  expect([await find({ grep: "t" }), await find({ grep: "t", ignoresCase: true })]).toEqual([["three"], ["Two", "three"]]);
  expect(await find({ grep: "^(t|f)", ignoresCase: true, lines: 2 })).toEqual(["three", "five"]);
  expect([await find({ instance: "1" }), await find({ lines: 0 })]).toEqual([["Two", "five"], []]);
});

it("a tenant finds neither another's logs of the same name, nor those whose owner is unknown", async () => {
  writeFileSync(logs.add("web-r7.0.dd").file, "of 0.6.0\n");
  const selector = { application: "shop", names: ["web"], placements: [] };
  expect(await find({ selector: { ...selector, tenant: "red" } })).toEqual([]);
  expect(await find({ selector: { ...selector, tenant: "red", placements: ["web-r7.0.dd"] } })).toEqual(["of 0.6.0"]);
  expect(await find({ grep: "0.6" })).toEqual(["of 0.6.0"]);
});

it("a tenant does not inherit the logs of a removed tenant with its name", async () => {
  const selector = { names: ["web"], placements: [], tenant: "blue" };
  expect(await find({ selector: { ...selector, tenantSetAtMs: logs.startMs - 60_000 } })).toHaveLength(4);
  expect(await find({ selector: { ...selector, tenantSetAtMs: logs.startMs + 60_000 } })).toEqual([]);
});

it("a pattern that would take years ends its search, while the agent's timers go on", { timeout: 30_000 }, async () => {
  running.print(6, `${"a".repeat(100)}!\n`);
  let ticks = 0;
  const timer = setInterval(() => ticks++, 100);
  await expect(find({ grep: "^(a+)+$" })).rejects.toThrow("the pattern takes too long");
  clearInterval(timer);
  expect(ticks).toBeGreaterThan(5);
  expect(await find({ grep: "^a+!$" })).toHaveLength(1);
});

it("a search that follows gets new instances, and is resumed without a line twice", async () => {
  let follows = true;
  const search = begin({ follow: true, lines: 0 }, () => follows);
  const [caughtUp] = parse((await search.next()).value as Buffer);
  running.print(6, "six\n");
  logs.add("web-r3.0.ee", ofWeb).print(7, "seven");
  follows = false;
  expect(textsOf(await collect(search))).toEqual(["six", "seven"]);
  expect(await find({ from: caughtUp?.kind === "caught-up" ? caughtUp.cursors : {} })).toEqual(["six", "seven"]);
});

it.each(["ERROR: disk", "^ERROR", String.raw`\[1;31m`])("%s finds a coloured line, which keeps its colours", async (grep) => {
  const line = "\r\u001B[1;31mERROR\u001B[0m: disk";
  running.print(6, `${line}\n`);
  expect(await find({ grep })).toEqual([line]);
});
