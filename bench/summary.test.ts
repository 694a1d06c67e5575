import { describe, expect, it } from "vitest";
import type { PartName, PointsData, Results, Saved, SideResult } from "./results.ts";
import { markdown } from "./markdown.ts";
import { costTable, rateTable } from "./table.ts";
import { summaryBlock, type Measured } from "./summary.ts";

function side(name: string, perSecond: number, p50: number, p99: number): SideResult {
  const costs = { cpuSeconds: [0.1, 0.3, 0.2], writtenBytes: [256_000, 512_000, 256_000], syncs: [10, 20, 10] };
  const round = { perSecond, p50, p99, p999: p99 * 2, count: 1_000, costs };
  const points = [1, 64, 256, 1_000].map((inFlight) => ({ inFlight, rounds: [round, round] }));
  return { name, points, residentMiB: [100] };
}
const points = (...sides: SideResult[]): PointsData => ({ rounds: 2, seconds: 1, sizeBytes: 256, sides });

function measured<P extends PartName>(part: P, data: Results[P]): Measured {
  const saved: Saved<Results[P]> = {
    part,
    when: "2026-01-01T00:00:00Z",
    machine: "a machine",
    commit: "abc",
    command: "a command",
    quick: false,
    tookSeconds: 1,
    data,
  };
  return { [part]: saved };
}
function figureOf(m: Measured, what: string): string | undefined {
  const lines = summaryBlock(m).split("\n");
  return lines
    .find((line) => line.includes(what))
    ?.split("|")[2]
    ?.trim();
}

describe("the summary", () => {
  it("has no figure before anything is measured", () => {
    expect(summaryBlock({})).not.toMatch(/[\d×?] \|$/m);
  });

  it("divides rates and latencies by those of etcd", () => {
    const m = measured("commits", points(side("aether", 3_000, 2, 9), side("etcd", 1_000, 4, 10)));
    expect(figureOf(m, "committed writes")).toBe("3.00× / 3.00× / 3.00×");
    expect(figureOf(m, "p99 of writes")).toBe("0.90× / 0.90× / 0.90×");
    const slower = measured("commits", points(side("aether", 2_990, 5, 11), side("etcd", 1_000, 4, 10)));
    expect(figureOf(slower, "one writer at a time: p50")).toBe("1.25×");
  });

  it("gives no ratio without the other side, whatever our own figures are", () => {
    const m = measured("commits", points(side("aether", 9_999, 1, 1)));
    expect(figureOf(m, "committed writes")).toBe("not measured");
  });

  it("compares reads by one request a message on both sides, and shows the packed ones beside it", () => {
    const sides = [side("aether", 9_000, 1, 1), side("aether, one a message", 900, 1, 1), side("etcd", 1_000, 1, 1)];
    const m = measured("reads", points(...sides));
    expect(figureOf(m, "one request a message")).toBe("0.90×");
    expect(figureOf(m, "batched by the client")).toBe("9.00×");
  });

  it("compares medians of kills, restarts and memory", () => {
    const failover = measured("failover", {
      electionMs: 1_000,
      everyMs: 5,
      sides: [
        { name: "aether", ms: [1_000, 1_200, 5_000] },
        { name: "etcd", ms: [1_300, 1_250, 1_240] },
      ],
    });
    expect(figureOf(failover, "SIGKILL")).toBe("0.96×");
    const memory = measured("memory", {
      events: 1_000_000,
      rows: 100_000,
      settleSeconds: 1,
      sides: [
        { name: "aether", afterLoad: [1], settled: [300, 200, 250] },
        { name: "etcd", afterLoad: [900], settled: [150, 150, 150] },
      ],
    });
    expect(figureOf(memory, "resident memory")).toBe("1.67×");
  });
});

describe("tables of results", () => {
  it("are markdown with one cell per column", () => {
    const lines = rateTable(points(side("aether", 2_000, 2, 9), side("etcd", 1_000, 4, 10))).split("\n");
    expect(new Set(lines.map((line) => line.split("|").length)).size).toBe(1);
    expect(lines[2]).toContain("| 1 | aether | 2,000 | 2,000 to 2,000 | 2.00 | 9.00 | 18.00 | **2.00** | 0.50 | 0.90 |");
    expect(lines).toHaveLength(2 + 4 * 2);
  });

  it("put the busiest member first and count per 1,000 requests", () => {
    const [, , first] = costTable(points(side("aether", 1, 1, 1)), true).split("\n");
    expect(first).toBe("| 1 | aether | 300 / 200 / 100 | 20.0 / 10.0 / 10.0 | 2.0 / 1.0 / 1.0 |");
  });

  it("show what perf could not count as unknown, not as nothing", () => {
    const one = side("aether", 1, 1, 1);
    const unknown = { cpuSeconds: [0.1], writtenBytes: [256], syncs: [null] };
    const [round] = one.points[0]?.rounds ?? [];
    if (round === undefined) throw new Error("the side has no round");
    const blind = { ...one, points: [{ inFlight: 1, rounds: [{ ...round, costs: unknown }] }] };
    expect(costTable(points(blind), true)).toContain("| ? |");
  });

  it("need a head", () => {
    expect(markdown([["a", "b"]])).toBe("| a | b |\n| --- | ---: |");
  });
});
