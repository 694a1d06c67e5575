import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it, onTestFinished, vi } from "vitest";
import type { Connection } from "../../base/context/connection.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { followStarts } from "./follow-many.ts";

const names = Array.from({ length: 30 }, (_, n) => `w${n}`);
const common = { type: "service", spec: specOf(), revision: 1, run: 1, address: null, waiting: null, earlier: [], instances: [] };
const running = { ...common, state: "running", nextRunAt: null, ready: 1, desired: 1 };
const scheduled = { ...common, type: "job", state: "scheduled", nextRunAt: 0 };

/** `stateOf` gets a workload's name, and the time since the command began. That time is a fake clock's. */
async function follow(stateOf: (name: string, ms: number) => object) {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const began = performance.now();
  const show = (name: string) => ({ name, ...stateOf(name, performance.now() - began) });
  let requests = 0;
  const api = {
    async call(_method: string, path: string) {
      requests += 1;
      return show(path.slice("/v1/workloads/".length));
    },
    async bytes() {
      requests += 1;
      return [Buffer.from(`${JSON.stringify({ index: 1, workloads: names.map(show) })}\n`)];
    },
  };
  const lines: string[] = [];
  const shell = { out: (line: string) => void lines.push(line), err: () => undefined } as unknown as Shell;
  const call = { command: { path: ["apply"] }, switched: () => false, duration: () => undefined } as unknown as Invocation;
  const followed = followStarts({ api } as unknown as Connection, names, { index: 1, changed: true } as never, call, shell);
  const [waitedMs] = await Promise.all([followed.then(() => performance.now() - began), vi.advanceTimersByTimeAsync(60_000)]);
  return { lines, requests, waitedS: Math.floor(waitedMs / 1_000) };
}

it("one request tells of all scheduled workloads", async () => {
  const { lines, requests } = await follow(() => scheduled);
  expect(lines).toEqual(names.map((name) => `${name} is scheduled; its next run is at 1970-01-01 00:00:00 UTC\n`));
  expect(requests).toBe(1);
});

it("workloads without a check prove in the same second that they stay up", async () => {
  const { lines, waitedS } = await follow(() => running);
  expect(lines).toEqual(names.map((name) => `${name} is running: 1 of 1 ready\n`));
  expect(waitedS).toBe(1);
});

it("those that the first list shows as starting share a later second", async () => {
  const { waitedS } = await follow((_name, ms) => (ms < 100 ? { ...running, state: "starting" } : running));
  expect(waitedS).toBe(2);
});

it("a workload that has restarted meanwhile must stay up for a second of its own", async () => {
  const restarted = { ...running, instances: [{ name: "w9.0", placement: "w9.0.1", state: "running", restarts: 1 }] };
  const { waitedS } = await follow((name) => (name === "w9" ? restarted : running));
  expect(waitedS).toBe(2);
});
