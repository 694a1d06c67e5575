import { describe, expect, it } from "vitest";
import { noReservation, type Announcement } from "@aether/core/internal/workloads/bid/protocol";
import { buildBidAnswer } from "@aether/core/internal/workloads/bid/score";
import { restMs } from "@aether/core/internal/scheduling/rebalance/shortlist";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import type { Question } from "../../cluster/agent-sessions/questions.ts";
import { planRebalance, type RebalanceOptions } from "./rebalance.ts";
import { Market, memory } from "./testing/market.ts";

function plan(m: Market, options: RebalanceOptions = {}, laterMs = 0) {
  const ask = ({ names, body }: Question) => {
    const announcement = body as Announcement;
    const replies = names.flatMap((name) => {
      const { offer, lacks, silent } = m.box(name);
      const asked = Object.entries(lacks).filter(([need]) => announcement.requests.some(({ needs }) => needs.includes(need)));
      return silent
        ? []
        : { name, body: buildBidAnswer(announcement, { offer, reserved: noReservation, limits: {} }, Object.fromEntries(asked)) };
    });
    return Promise.resolve(replies);
  };
  return planRebalance(m.world, ask, m.clock.now() + laterMs, options);
}
const anywhere = specOf().constraints;
const on = (node: string) => ({ constraints: { ...anywhere, nodes: [node] } });

describe("a rebalance", () => {
  it("foretells the auctions that even out new nodes, and then has nothing left to do", async () => {
    const m = new Market("a");
    await m.run("web", { replicas: 6 }, memory(1.25));
    for (const name of ["b", "c"]) m.join(name);
    expect(await plan(m, { movesMax: 1 })).toMatchObject({ moves: [{ from: "a" }], complete: false });
    expect(await plan(m, { gainMin: 500 })).toMatchObject({ moves: [], complete: true });
    const { moves } = await plan(m);
    expect(moves).toHaveLength(4);
    for (const { placement, to, bid, gain } of moves) {
      await m.order("MovePlacement", placement);
      expect(m.won.at(-1)?.bids[0]?.slice(0, 2)).toEqual([to, bid + gain]);
    }
    expect(
      m
        .where("web")
        .map(([node]) => node)
        .join(""),
    ).toBe("aabbcc");
    expect((await plan(m, { gainMin: 1 }, restMs)).moves).toEqual([]);
  });

  it("leaves what cannot run elsewhere", async () => {
    const m = new Market("a");
    const ports = [{ name: "http", protocol: "tcp", host: 80 }] as const;
    await m.run("pinned", on("a"), memory(5));
    await m.run("job", { type: "job" });
    await m.run("data", {}, { volumes: [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" }] });
    await m.run("java", {}, { command: ["java"] });
    await m.run("port", {}, { ports });
    await m.run("single", {}, { singleton: true });
    m.join("b").lacks["program:java"] = "not installed";
    await m.run("holder", on("b"), { ports });
    await m.run("pair", { replicas: 2, spread: { by: "node", strict: false } });
    m.join("elsewhere", {}, { pool: "batch" });
    m.join("mute").silent = true;
    expect(await plan(m)).toMatchObject({ moves: [{ instance: "single.0", to: "b", interrupts: true }], asked: 4, answered: 3 });
    expect(await plan(m, { pool: "batch" })).toMatchObject({ moves: [], asked: 1 });
  });

  it("spreads instances without a gain", async () => {
    const m = new Market("a");
    await m.run("web", { replicas: 2, spread: { by: "node", strict: false } });
    m.join("b");
    expect((await plan(m)).moves).toMatchObject([{ to: "b", reason: "spread", interrupts: false }]);
  });

  it("flees a hot node, but lets a moved instance rest, and takes no unknown reading for load", async () => {
    const m = new Market("a");
    const { instances } = await m.run("web");
    const b = m.join("b");
    await m.order("MovePlacement", instances[0]!.placement);
    b.offer = { ...b.offer, thermalMargin: 0 };
    expect((await plan(m)).moves).toEqual([]);
    expect((await plan(m, {}, restMs)).moves).toMatchObject([{ from: "b", to: "a", bid: 0 }]);
    b.offer = { ...b.offer, memoryBytes: "unknown" };
    expect((await plan(m, {}, restMs)).moves).toEqual([]);
  });

  it("moves nothing onto a busy node, and nothing away from one because of its load", async () => {
    const load = (percent: number) => ({ load: { percent, pressure: percent, settledCpuMillis: 0 } });
    const m = new Market();
    const a = m.join("a", load(0));
    await m.run("web", { replicas: 4 }, memory(1));
    const b = m.join("b", load(100));
    expect((await plan(m)).moves).toEqual([]);
    b.offer = { ...b.offer, ...load(0) };
    const even = (await plan(m)).moves;
    a.offer = { ...a.offer, ...load(100) };
    expect(even).not.toEqual([]);
    expect((await plan(m)).moves).toEqual(even);
  });

  it("examines 50 instances among 5,000 nodes", { timeout: 60_000 }, async () => {
    const m = new Market("a");
    await m.run("web", { replicas: 70 });
    const joining = m.entries.flat().filter(({ id }) => id === "a");
    m.world.apply(Array.from({ length: 4_999 }, (_, n) => joining.map((event) => ({ ...event, id: `box${n}` }))).flat());
    const box = m.box("a");
    m.box = () => box;
    const { moves, ...rest } = await plan(m, { movesMax: 100 });
    expect([new Set(moves.map(({ to }) => to)).size, rest]).toEqual([50, { asked: 5_000, answered: 5_000, complete: false }]);
  });
});
