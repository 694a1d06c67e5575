import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Bid } from "../auction/events.ts";
import { bidOrder } from "../auction/rank.ts";
import { GiB } from "../spec/testing/specs.ts";
import { isBidAnswer } from "./answer.ts";
import { noReservation, plus, type Offer, type Reservation } from "./protocol.ts";
import { defaultBidRules, computeScore, type NodeState } from "./score.ts";

type Pair = [number, number];
type BidCase = Record<"cores" | "load" | "celsius", number> & {
  memory: Pair;
  disk: Pair;
  asks: [...Pair, number];
  bid: number | string;
};
type TieCase = { workload: string; blades: Record<string, Pair>; winner: string };

const cases = (name: string): unknown =>
  JSON.parse(readFileSync(new URL(`../../../../../fixtures/cases/auctions/${name}.json`, import.meta.url), "utf8"));
const supply = ([total, free]: Pair) => ({ total: total * GiB, outside: (total - free) * GiB });
const idle: Offer = {
  cpuMillis: { total: 4_000, outside: 0 },
  memoryBytes: supply([10, 10]),
  diskBytes: supply([100, 100]),
  thermalMargin: 40,
  wear: 0,
};

function bid(
  asked: Partial<Reservation>,
  offer: Partial<Offer> = {},
  reserved: Partial<Reservation> = {},
  limits: NodeState["limits"] = {},
) {
  const score = computeScore(
    plus(noReservation, asked),
    { offer: { ...idle, ...offer }, reserved: plus(noReservation, reserved), limits },
    defaultBidRules,
  );
  return typeof score === "number" ? score : score.reason;
}

describe("a bid", () => {
  it.each(cases("bids") as BidCase[])("$case: $bid", ({ cores, load, memory, disk, celsius, asks, bid: expected }) => {
    const offer = {
      cpuMillis: { total: cores * 1_000, outside: load * 1_000 },
      memoryBytes: supply(memory),
      diskBytes: supply(disk),
      thermalMargin: 80 - celsius,
    };
    expect(bid({ cpuMillis: asks[0] * 1_000, memoryBytes: asks[1] * GiB, diskBytes: asks[2] * GiB }, offer)).toBe(expected);
  });

  it("needs cpu, memory and disk to be readable, and is not changed by other unknown sensors", () => {
    expect(["cpuMillis", "memoryBytes", "diskBytes"].map((name) => bid({}, { [name]: "unknown" }))).toEqual([
      "cpu-unknown",
      "memory-unknown",
      "disk-unknown",
    ]);
    expect(bid({}, { thermalMargin: "unknown", wear: "unknown" })).toBe(bid({}));
  });

  it("counts what is reserved and not yet used, and overcommits only memory that has a balloon", () => {
    const plain = { memoryBytes: 6 * GiB };
    const ballooned = { memoryBytes: 6 * GiB, balloonBytes: 6 * GiB };
    expect([bid(plain, {}, plain), bid(plain, {}, ballooned), bid(ballooned, {}, ballooned)]).toEqual(["memory", "memory", 580]);
    expect([bid({ cpuMillis: 800 }, {}, { cpuMillis: 10_000 }), bid({ cpuMillis: 801 }, {}, { cpuMillis: 10_000 })]).toEqual([
      540,
      "cpu",
    ]);
    expect([bid(plain, {}, {}, { memoryBytes: 5 * GiB }), bid({ units: 1 }, {}, { units: 1_000 })]).toEqual(["memory", "full"]);
  });

  it("stays in range, and never rises with what is reserved", async () => {
    const amounts = fc.record({
      cpuMillis: fc.nat(6_000),
      memoryBytes: fc.nat(6).map((n) => n * GiB),
      diskBytes: fc.nat(60).map((n) => n * GiB),
    });
    const holds = fc.property(amounts, amounts, (asked, reserved) => {
      const empty = bid(asked);
      const used = bid(asked, {}, reserved);
      return typeof used === "string" || (used >= 1 && used <= Number(empty) && Number(empty) <= 1_000);
    });
    await fc.assert(holds, { seed: 14 });
  });

  it("is refused or scored in range, whatever a field of the answer holds", async () => {
    const holds = fc.property(
      fc.constantFrom(...Object.keys(idle)),
      fc.oneof(fc.jsonValue(), fc.record({ total: fc.integer(), outside: fc.integer() })),
      (field, value) => {
        const answer = { v: 1, offer: { ...idle, [field]: value }, bids: [1], lacks: {} };
        const score = isBidAnswer(answer) ? bid({}, answer.offer) : "invalid";
        return typeof score === "string" || (score >= 1 && score <= 1_000);
      },
    );
    await fc.assert(holds, { seed: 14, numRuns: 1_000 });
  });
});

describe("a tie", () => {
  it.each(cases("ties") as TieCase[])("$case", ({ workload, blades, winner }) => {
    const bids = Object.entries(blades).map(([node, [neighbours, wear]]): Bid => [node, 850, 0, 45, neighbours, wear]);
    expect(bids.toSorted(bidOrder(workload))[0]?.[0]).toBe(winner);
  });

  it("goes by thermal margin first, and an unknown sensor loses to any reading", () => {
    const ranked: Bid[] = [
      ["a", 850, 0, 50, 9, 99],
      ["b", 850, 0, 21, 0, 200],
      ["c", 850, 0, 21, 0, null],
      ["d", 850, 0, null, 0, 0],
    ];
    expect(ranked.toReversed().toSorted(bidOrder("web"))).toEqual(ranked);
  });
});
