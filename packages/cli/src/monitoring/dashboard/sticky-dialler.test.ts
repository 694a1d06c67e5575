import { reject } from "@aether/core/internal/kernel/command";
import { expect, it, onTestFinished, vi } from "vitest";
import { stickyDialler } from "./sticky-dialler.ts";

it("a browser stays with one member until that fails or knows no leader", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const dial = stickyDialler(["a", "b", "c"], {
    open: async (endpoint) => (dead.includes(endpoint) ? reject("not_ready", "no answer") : { endpoint }),
    isStale: async (endpoint) => stale.includes(endpoint),
  });
  let dead = "";
  let stale = "";
  const reachedWith = async (deadNow: string, staleNow: string) => {
    dead = deadNow;
    stale = staleNow;
    vi.advanceTimersByTime(61_000);
    const hops = [...(await Promise.all([dial(), dial()])), await dial()];
    return hops.map((hop) => ("rejected" in hop ? "-" : hop.endpoint)).join("");
  };
  expect(await reachedWith("", "")).toBe("aaa");
  expect(await reachedWith("a", "")).toBe("bbb");
  expect(await reachedWith("", "")).toBe("bbb");
  expect(await reachedWith("", "b")).toBe("aaa");
  expect(await reachedWith("", "abc")).toBe("aaa");
  expect(await reachedWith("ab", "c")).toBe("ccc");
  expect(await reachedWith("abc", "")).toBe("---");
});
