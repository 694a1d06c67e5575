import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { samples as agentEvents } from "@aether/core/internal/cluster/agent/testing/samples";
import type { Telemetry } from "@aether/core/internal/cluster/agent/telemetry";
import { makePlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import { registry } from "@aether/core/internal/registry";
import { memberOf, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { afterEach, describe, expect, it } from "vitest";
import type { PeerReply } from "../../cluster/member/peer-http.ts";
import type { Reply } from "../../cluster/agent-sessions/questions.ts";
import { TelemetryService } from "./service.ts";

const stall = { some: { avg10: 4, avg60: 0, avg300: 0 }, full: "unknown" } as const;
const disk = (usedBytes: number) => ({ mount: "/", type: "ext4", totalBytes: 1_000, usedBytes, availableBytes: 800 - usedBytes });
const telemetryOf = (usedPercent: number): Telemetry => ({
  boot: "b",
  uptimeSeconds: 1,
  versions: { aether: "0.5.0", node: "24", kernel: "6", os: "Debian", architecture: "x64" },
  cpu: { count: 4, usedPercent, stealPercent: "unknown" },
  load: { one: 2, five: 0, fifteen: 0 },
  pressure: { cpu: stall, memory: { ...stall, some: "unknown" }, io: stall },
  memory: {
    totalBytes: 8,
    availableBytes: 2,
    committedBytes: 0,
    swapTotalBytes: 0,
    swapFreeBytes: 0,
    bandwidthBytesPerSecond: "unknown",
  },
  disks: [disk(80), disk(400)],
  temperatures: "unknown",
  wear: [{ device: "sda", usedPercent: 3, failing: true }],
  omitted: { disks: 0, temperatures: 0, wear: 0 },
});

const t0 = Date.UTC(2026, 0, 1);
const world = makePlainWorld(registry);
world.apply(agentEvents.slice(0, 2));
const running = new Map<string, { readonly service: TelemetryService; readonly dataDir: string }>();

afterEach(async () => {
  for (const { service, dataDir } of running.values()) await service.stop().then(() => rmSync(dataDir, { recursive: true }));
  running.clear();
});

/** The members x and y, which ask each other without a network. */
function member(name: "x" | "y", replies: readonly Reply[], store = { world }): TelemetryService {
  const ask = async (_method: string, address: string, path: string): Promise<PeerReply> => {
    const other = running.get(address)?.service;
    if (other === undefined) return { ok: false, why: "down" };
    const query = new URL(path, "https://member").searchParams;
    const range = { from: Number(query.get("from")), to: Number(query.get("to")), own: query.get("own") as "true" };
    const answer = await (query.size === 0 ? other.feed.own() : other.series("a1", range));
    return { ok: true, status: 200, body: JSON.parse(JSON.stringify(answer)) };
  };
  const dataDir = mkdtempSync(join(tmpdir(), "aether-telemetry-"));
  const service = new TelemetryService({
    dataDir,
    store,
    names: () => replies.map((reply) => reply.name),
    newest: (names) => Promise.resolve(replies.filter((reply) => names.includes(reply.name))),
    ask: () => Promise.resolve([]),
    http: { ask, close: () => undefined },
    others: () => [name === "x" ? "y" : "x"],
    clock: () => t0 + 20_000,
    log: { warn: (event) => expect.fail(event) },
  });
  running.set(name, { service, dataDir });
  return service;
}

describe("a member's telemetry", () => {
  it("has the youngest sample of each agent of all members, and none that is stale or no telemetry", async () => {
    const x = member("x", [
      { name: "a1", ageMs: 9_000, body: telemetryOf(1) },
      { name: "stale", ageMs: 31_000, body: telemetryOf(1) },
      { name: "odd", ageMs: 0, body: { cpu: "busy" } },
    ]);
    await x.feed.round(t0);
    expect(x.feed.latest).toMatchObject({ complete: false, samples: { size: 1 } });
    member("y", [{ name: "a1", ageMs: 2_000, body: telemetryOf(33.333) }]);
    await x.feed.round(t0);
    const known = {
      cpu: 33.33,
      memory: 75,
      disk: 50,
      load: 2,
      loadPerCpu: 0.5,
      cpuPressure: 4,
      ioPressure: 4,
      wear: 3,
      failingDisks: 1,
    };
    const measures = { ...known, temperature: null, memoryPressure: null, steal: null, swap: null };
    expect(x.feed.latest).toEqual({ at: t0, complete: true, samples: new Map([["a1", { name: "a1", ageMs: 2_000, measures }]]) });
  });

  it("shows nothing of the host that had the node's name before", async () => {
    const bench = readyCluster(3);
    const joinHost = (digit: string): void => {
      const key = digit.repeat(64);
      bench.try({ type: "CreateAgentToken", id: digit.repeat(12), hash: key, name: "a1" });
      bench.try({ type: "JoinAgent", id: "a1", hash: key, key, address: "192.0.2.1" }, memberOf("n1"));
    };
    joinHost("1");
    bench.try({ type: "RevokeAgent", id: "a1", reason: "sold" });
    joinHost("2");
    const replayed = makePlainWorld(registry);
    for (const events of bench.entries) replayed.apply(events, { at: t0 + 10_000 });
    const x = member("x", [{ name: "a1", ageMs: 0, body: telemetryOf(9) }], { world: replayed });
    for (const at of [t0, t0 + 10_000]) {
      await x.series("a1", {});
      await x.feed.round(at);
    }
    await expect.poll(() => x.series("a1", { from: t0 })).toMatchObject({ cpu: [null, 9, null] });
  });

  it("fills the time in which it was down from another member", async () => {
    const y = member("y", [{ name: "a1", ageMs: 0, body: telemetryOf(9) }]);
    await y.series("a1", {});
    await y.feed.round(t0 + 10_000);
    const x = member("x", []);
    await expect.poll(() => x.series("a1", { from: t0 })).toMatchObject({ cpu: [null, 9, null] });
    expect(await x.series("a1", { from: t0, own: "true" })).toMatchObject({ cpu: [null, null, null] });
    expect([await x.series("a2", {}), await x.series("a1", { from: 2, to: 1 })]).toMatchObject([
      { reason: "not_found" },
      { reason: "invalid" },
    ]);
  });
});
