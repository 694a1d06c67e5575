import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { assignmentOf } from "@aether/node/internal/agent/workloads/runtime/testing/task";
import { emptyView } from "@aether/node/internal/agent/link/view";
import { expect, it } from "vitest";
import { Bidder } from "./bidder.ts";
import type { AuctionsData } from "./figures.ts";
import { auctionHeadlines, loggedBytesEach } from "./tables.ts";

const holding = (memoryBytes: number) => assignmentOf({ resources: { cpuMillis: 100, memoryBytes, diskBytes: 0 } });

it("a node counts each placement once, and notices one byte too many", () => {
  const bidder = new Bidder(() => undefined);
  const things = { "placement/a": holding(225 * GiB) };
  for (let views = 0; views < 2; views++) bidder.obey({ view: { ...emptyView, things } });
  expect(bidder.isOverbooked).toBe(false);
  bidder.obey({ view: { ...emptyView, things: { ...things, "placement/b": holding(1) } } });
  expect(bidder.isOverbooked).toBe(true);
});

it("a placement's bytes are those of its auction and its receipt, and of its declaration if it has its own", () => {
  const burst = { placed: 4, batchBytes: [1_000, 1_400], declarationBytes: 500, receiptBytes: 300 };
  expect([loggedBytesEach({ ...burst, what: "replicas" }), loggedBytesEach({ ...burst, what: "workloads" })]).toEqual([
    900, 1_400,
  ]);
});

it.each([
  [5_000, 5_000, "5,000"],
  [5_000, 4_999, "4,999"],
  [4_000, 4_000, "not measured"],
])("with %i asked and %i bids in time, the figure for 5,000 bids is %s", (asked, inTime, measured) => {
  const data = { steps: [], bidders: [{ asked, rounds: [{ ms: 200, inTime }] }] } as unknown as AuctionsData;
  expect(auctionHeadlines({ ...data, overbooked: 0, placedTwice: 0, elections: 0 })[0]?.measured).toBe(measured);
});
