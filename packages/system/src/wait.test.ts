import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { waitUntil } from "./wait.ts";

describe("waitUntil", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it("probes once even without time, and gives what the last probe has seen", async () => {
    expect(await waitUntil(() => "busy", 0, { isDone: (seen) => seen === "idle" })).toBe("busy");
  });

  it("is late by a twentieth at most, and probes seldom in a long wait", async () => {
    const began = performance.now();
    const probe = vi.fn<() => number | false>(() => performance.now() - began >= 60_000 && performance.now() - began);
    const waited = waitUntil(probe, Infinity);
    await vi.runAllTimersAsync();
    expect(await waited).toBeLessThanOrEqual(60_500);
    expect(probe.mock.calls.length).toBeLessThan(250);
  });

  it("gives up when the time is over, and keeps the shortest pause", async () => {
    const probe = vi.fn<() => boolean>(() => false);
    const waited = waitUntil(probe, 5_000, { everyMs: 1_000 });
    await vi.runAllTimersAsync();
    expect(await waited).toBe(false);
    expect(probe).toHaveBeenCalledTimes(6);
  });

  it("ends with the reason of an abort, and leaves no timer", async () => {
    const caller = new AbortController();
    const waited = waitUntil(() => false, Infinity, { signal: caller.signal });
    await vi.advanceTimersByTimeAsync(25);
    caller.abort(new Error("cancelled"));
    await expect(waited).rejects.toThrow("cancelled");
    expect(vi.getTimerCount()).toBe(0);
  });
});
