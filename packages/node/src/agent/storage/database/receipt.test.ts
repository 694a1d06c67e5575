import type { DatabaseReport } from "@aether/core/internal/storage/database/events";
import { expect, it } from "vitest";
import { nextReceipt, type Observation } from "./receipt.ts";

const seen = (copiedUntil: number): Observation => ({
  database: { engine: "postgresql", version: "17", path: "" },
  obstacle: null,
  log: { kind: "copying" },
  progress: { spans: [{ from: 100, until: 200 }], needsBase: false },
  copiedUntil,
  bases: [],
  wasOff: false,
  mayReword: false,
});

it("tells how far the log is copied as soon as a second can be restored, and then once a minute", () => {
  const receipts = new Set<DatabaseReport>();
  let last: DatabaseReport | undefined;
  for (let now = 200; now < 150_000; now += 20_000) {
    last = nextReceipt(last, seen(now), now);
    receipts.add(last);
  }
  expect([...receipts].map(({ copiedUntil }) => copiedUntil)).toEqual([200, 20_200, 80_200, 140_200]);
});

it("stays as it is while no round succeeds", () => {
  const last = nextReceipt(undefined, seen(200), 200);
  expect(nextReceipt(last, seen(200), 50_000)).toBe(last);
});
