import { expect, it, onTestFinished, vi } from "vitest";
import type { Orders } from "../../ports.ts";
import type { Move, MovePorts } from "./ports.ts";
import { Source } from "./source.ts";

const tookMs = 300_000;

it.for([
  ["copying", 20],
  ["sealing", 6],
] as const)("a source gives up in %s after %i attempts that each fail only after minutes", async ([phase, attempts]) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const after = (ms: number, act: () => void) => clearTimeout.bind(null, setTimeout(act, ms));
  const send = vi.fn<() => Promise<void>>(
    () => new Promise((_, fail) => after(tookMs, () => fail(new Error("the disk is full")))),
  );
  const copier = { send, isComplete: async () => false, setClosed: async () => undefined, hasWriter: () => false };
  const ports = { copier, clock: { now: Date.now, after }, log: { warn: () => undefined }, onChange: () => undefined };
  const volumes: Move["volumes"] = [];
  const move = { phase, mode: "precopy", volumes, target: { node: "a2", endpoint: { host: "", port: 1 } } } as Move;
  const orders = { settled: true } as Orders;
  const source = new Source(ports as unknown as MovePorts, "source", move, orders);
  source.update(move, orders);
  await vi.advanceTimersByTimeAsync(50 * tookMs);
  expect([source.receipt, send.mock.calls.length]).toEqual([{ state: "failed", why: "the disk is full" }, attempts]);
});
