import type { Refusal } from "@aether/core/internal/network/protocol/report";
import { expect, it } from "vitest";
import { RefusalCounts } from "./refusals.ts";

const hourMs = 3_600_000;
const refusal = (caller: string, port: number): Refusal => ({
  caller,
  callee: "db",
  protocol: "tcp",
  port,
  reason: "not-used",
  wasAllowed: false,
  count: 1,
});

it("a new refusal shows within seconds, its count after an hour, and it is forgotten after a day", () => {
  const counts = new RefusalCounts();
  expect(counts.list(0)).toEqual([]);
  counts.add(refusal("web", 5432), 5_000);
  expect(counts.list(5_000)).toMatchObject([{ count: 1 }]);
  counts.add(refusal("web", 5432), 60_000);
  expect(counts.list(60_000)).toMatchObject([{ count: 1 }]);
  expect(counts.list(2 * hourMs)).toMatchObject([{ count: 2 }]);
  expect(counts.list(25 * hourMs)).toEqual([]);
});

it("a scan of ports changes the receipt only a few times, and hides no other caller", () => {
  const counts = new RefusalCounts();
  const lists = new Set<readonly Refusal[]>();
  for (let port = 1; port <= 2_000; port++) {
    counts.add(refusal("scanner", port), port * 1_000);
    lists.add(counts.list(port * 1_000));
  }
  expect(lists.size).toBeLessThan(10);
  counts.add(refusal("web", 5432), 2_001_000);
  expect(counts.list(2_001_000).map(({ caller }) => caller)).toContain("web");
});
