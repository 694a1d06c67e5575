import { describe, expect, it } from "vitest";
import { makeManualClock } from "./testing/manual-clock.ts";
import { Ticker } from "./ticker.ts";

/** A ticker of 50 ms that has had its first tick, and sleeps until the fourth after it. */
async function sleeping() {
  const clock = makeManualClock(0);
  const wokenAt: number[] = [];
  const ticker = new Ticker(clock, 50, () => wokenAt.push(clock.now()));
  ticker.start();
  await clock.advance(50);
  ticker.take();
  ticker.wakeWithin(4);
  return { clock, ticker, wokenAt };
}

describe("a ticker", () => {
  it("wakes only for the tick that was asked for, and counts the others as they pass", async () => {
    const { clock, ticker, wokenAt } = await sleeping();
    await clock.advance(60);
    expect([ticker.takeSkipped(), ticker.takeSkipped(), ticker.take()]).toEqual([1, 0, "none"]);
    await clock.advance(140);
    expect([ticker.takeSkipped(), ticker.take()]).toEqual([2, "onTime"]);
    expect(wokenAt).toEqual([50, 250]);
  });

  it("wakes sooner when a deadline comes nearer, and never later", async () => {
    const { clock, ticker, wokenAt } = await sleeping();
    await clock.advance(60);
    ticker.takeSkipped();
    ticker.wakeWithin(1);
    ticker.wakeWithin(4);
    await clock.advance(200);
    expect(wokenAt).toEqual([50, 150]);
    expect(ticker.takeSkipped()).toBe(0);
  });

  it("counts no more after a pause than it had meant to sleep", async () => {
    const { clock, ticker } = await sleeping();
    clock.skip(10_000);
    await clock.advance(0);
    expect([ticker.takeSkipped(), ticker.take(), ticker.late]).toEqual([3, "late", 1]);
  });
});
