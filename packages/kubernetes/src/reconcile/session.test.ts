import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import type { Aether } from "../aether/client.ts";
import { Session } from "./session.ts";
import { topic, Topics } from "./topics.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] }));
afterEach(() => void vi.useRealTimers());

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Members that answer after these delays, and are asked in turn as a connection asks them. Returns what a namespace's objects are told. */
function observe(delaysMs: readonly number[]): readonly string[] {
  const level = async ({ timeoutMs = 12_000 }) => {
    for (const delayMs of delaysMs) {
      // A handshake that hangs gets the time twice.
      await sleep(delayMs === Infinity ? 2 * timeoutMs : Math.min(delayMs, timeoutMs));
      if (delayMs <= timeoutMs) return { featureLevel: 9 };
    }
    throw new Error("no member answers");
  };
  const aether = {
    access: () => ({ name: "k8s", endpoints: delaysMs.map((_, at) => `member-${at}:8400`) }),
    cluster: { level },
    tenants: { list: () => Promise.resolve() },
    follow: (onOpen: () => void) => new Promise(() => onOpen()),
    abortRequests: () => {},
    close: () => {},
  };
  const topics = new Topics();
  const session = new Session(aether as unknown as Aether, topics);
  onTestFinished(() => session.close());
  session.namespaces.add("shop");
  const told: string[] = [];
  topics.subscribe(topic.credentials("shop"), () => told.push(session.fault?.reason ?? "open"));
  return told;
}

it("one member that hangs is no outage, even if it is asked first", async () => {
  const told = observe([Infinity, 10, 10]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(told).toEqual(["open"]);
});

it("members that all hang are an outage after 10 s", async () => {
  const told = observe([Infinity, Infinity, Infinity]);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(told).toEqual(["AetherUnreachable"]);
});

it("members that are all slow are still reached", async () => {
  const told = observe([4_000, 4_000, 4_000]);
  // The pause between two attempts takes real time.
  await expect.poll(() => vi.advanceTimersByTimeAsync(5_000).then(() => told.at(-1)), { timeout: 5_000 }).toBe("open");
});
