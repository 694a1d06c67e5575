import { PassThrough } from "node:stream";
import * as agent from "@aether/core/internal/cluster/agent/events";
import { defaultProfile } from "@aether/core/internal/kernel/labels";
import { AlertRaised, AlertResolved } from "@aether/core/internal/monitoring/alert/events";
import { said } from "@aether/core/internal/monitoring/alert/testing/samples";
import { DeploymentAdvanced } from "@aether/core/internal/delivery/deployment/events";
import { samples as deploymentEvents } from "@aether/core/internal/delivery/deployment/testing/samples";
import { samples as fenceEvents } from "@aether/core/internal/fencing/fence/testing/samples";
import type { MemberObservation } from "@aether/core/internal/monitoring/health/verdict";
import type { Overview, OverviewFrame } from "@aether/core/internal/monitoring/overview/shapes";
import { samples as machineEvents } from "@aether/core/internal/metal/machine/testing/samples";
import { PoolSet } from "@aether/core/internal/workloads/pool/events";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { samples as rebootEvents } from "@aether/core/internal/maintenance/reboot/testing/samples";
import { readyCluster } from "@aether/core/internal/testing/rules-bench";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { liveLimits, LiveOverview } from "./live.ts";
import { MemoryLog } from "./testing/memory-log.ts";

let log: MemoryLog;
let live: LiveOverview;
let observe: MemberObservation;

const until = (check: () => void) => vi.waitFor(check, { timeout: 10_000, interval: 5 });
const joined = (name: string, rack = "r1") => [
  agent.AgentJoined.of(name, {
    key: "5d".repeat(32),
    token: "9c".repeat(6),
    profile: { ...defaultProfile, labels: { rack } },
    address: "192.0.2.7",
  }),
  agent.AgentAdmitted.of(name, {}),
];
const recentTraffic = () => ({ now: 0, version: 0, countsOf: () => [] });
const open = (limits: Partial<typeof liveLimits> = {}): LiveOverview =>
  new LiveOverview(
    { store: log, observe: () => observe, recentTraffic, clock: () => 0, onError: (error) => expect.fail(String(error)) },
    { ...liveLimits, gapMs: 5, ...limits },
  );
const read = async (from = live) => JSON.parse(String(await from.read())) as Overview;

function follow(after = 0) {
  const out = new PassThrough({ highWaterMark: 1, encoding: "utf8" });
  const frames = new Array<OverviewFrame>();
  let rest = "";
  out.on("data", (text: string) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    frames.push(...lines.map((line) => JSON.parse(line) as OverviewFrame));
  });
  live.follow(out, after);
  const caughtUp = () => until(() => expect(frames.at(-1)?.index).toBe(log.applied)).then(() => frames.at(-1));
  return { out, frames, caughtUp };
}

beforeEach(() => {
  log = new MemoryLog();
  observe = { member: "n1", leader: "n1", unheard: [] };
  for (const events of readyCluster(3).entries) log.write(events);
  log.write([...joined("a7"), ...joined("box7", "r2")]);
  live = open();
});
afterEach(() => live.stop());

describe("the live overview", () => {
  it("sends 5,000 nodes once, and then one frame with only what has changed", async () => {
    log.write(Array.from({ length: 5_000 }, (_, at) => joined(`box-${at}`)).flat());
    const { caughtUp } = follow();
    expect(await caughtUp()).toMatchObject({ t: "overview", nodes: { length: 5_005 } });
    log.write([agent.AgentSuspected.of("box-9", {})]);
    log.write([agent.AgentLost.of("box-9", {})]);
    log.write([agent.AgentForgotten.of("box-1", {})]);
    expect(await caughtUp()).toEqual({
      t: "changes",
      index: log.applied,
      now: 0,
      nodes: [["box-9", "default", "", "r1", "lost"]],
      removedNodes: ["box-1"],
      nouns: ["agent"],
      entries: [2, 1, 0].map((back) => expect.objectContaining({ index: log.applied - back }) as unknown),
    });
  });

  it("follows pools, alerts and members that fall silent, to what a fresh look shows", async () => {
    const { caughtUp, frames } = follow();
    await caughtUp();
    log.write([PoolSet.of("edge", { pool: { ...defaultPool, selector: { rack: "r2" } } })]);
    expect((await caughtUp())?.nodes).toEqual([["box7", "edge", "", "r2", "ok"]]);
    log.write([AlertRaised.of("cpu:a7", { ...said, noun: "agent", silenced: false })]);
    expect(await caughtUp()).toMatchObject({ nodes: [["a7", "default", "", "r1", "warning"]], verdict: { status: "warning" } });
    log.write([AlertResolved.of("cpu:a7", { why: "well" })]);
    expect((await caughtUp())?.nodes).toEqual([["a7", "default", "", "r1", "ok"]]);
    observe = { member: "n1", leader: null, unheard: ["n2", "n3"] };
    await until(() =>
      expect(frames.at(-1)).toMatchObject({ status: { stale: true }, nodes: [{ 0: "n2", 4: "suspected" }, { 0: "n3" }] }),
    );
    const fresh = open();
    expect(await read()).toEqual(await read(fresh));
    fresh.stop();
  });

  it("lists what runs, first what waits for a person, until it ends", async () => {
    const [requested, waiting] = deploymentEvents;
    const started = DeploymentAdvanced.of("web.2", { trigger: "started", state: "preparing", step: 0, reason: "" });
    await read();
    log.write([agent.AgentDrainStarted.of("a7", { reason: "new disk" })]);
    log.write([...fenceEvents.slice(0, 1), ...rebootEvents.slice(0, 1), ...rebootEvents.slice(4, 5)]);
    log.write([requested, started, waiting].filter((event) => event !== undefined));
    expect((await read()).operations).toMatchObject([
      { thing: "deployment/web.2", command: "aether app promote web.2" },
      { text: "a7 is draining: new disk", command: null },
      { thing: "fence/box7", state: "requested" },
      { kind: "reboot", progress: { done: 0, total: 1 } },
    ]);
    log.write([agent.AgentDrained.of("a7", {}), ...rebootEvents.filter(({ type }) => type === "NodeRebootCompleted")]);
    expect((await read()).operations).toMatchObject([{}, {}, { kind: "reboot", progress: { done: 1, total: 1 } }]);
  });

  it("lists a machine until it serves, with the command that it waits for", async () => {
    const write = (type: string) => log.write(machineEvents.filter((event) => event.type === type));
    write("MachineDiscovered");
    expect((await read()).operations).toMatchObject([{ kind: "install", state: "discovered", command: null }]);
    write("MachineFailed");
    expect((await read()).operations).toMatchObject([
      { state: "failed", command: expect.stringMatching(/^aether machine /) as string },
    ]);
  });

  it("keeps nothing for a reader that has stalled, and gives it the whole with the entries that it has missed", async () => {
    live = open({ waitingBytesMax: 1 });
    const slow = follow(log.applied);
    const quick = follow();
    expect((await slow.caughtUp())?.entries).toEqual([]);
    slow.out.pause();
    const from = log.applied;
    for (let at = 0; at < 20; at++) {
      log.write(joined(`late-${at}`));
      await quick.caughtUp();
    }
    expect(slow.out.writableLength).toBeLessThan(1_000);
    slow.out.resume();
    expect(await slow.caughtUp()).toMatchObject({ t: "overview", nodes: { length: 25 } });
    expect(slow.frames.flatMap(({ entries = [] }) => entries.map(({ index }) => index - from))).toEqual(
      Array.from({ length: 20 }, (_, at) => at + 1),
    );
  });

  it("beats while nothing happens, starts anew after a snapshot, drops a reader that never reads, and then rests", async () => {
    live = open({ waitingBytesMax: 1, patienceMs: 20, idleMs: 20, readersMax: 1 });
    const { out, frames } = follow();
    await until(() => expect(frames[1]).toEqual({ t: "changes", index: log.applied, now: 0 }));
    for (const listener of log.listeners) listener(null, log.applied);
    await until(() => expect(frames.filter(({ t }) => t === "overview")).toHaveLength(2));
    expect(live.isFull).toBe(true);
    out.pause();
    log.write(joined("late"));
    await until(() => expect([out.destroyed, live.isFull, log.listeners.size]).toEqual([true, false, 0]));
  });
});
