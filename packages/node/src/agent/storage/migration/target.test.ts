import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { emptyView } from "../../link/view.ts";
import type { Copier, Move } from "./ports.ts";
import { Target } from "./target.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const orders = { view: emptyView, carries: true, settled: true, leaseUntil: 0 };
const to = { driver: "cloud", location: "/var/lib/aether-disks/disk-0001" };
const move = { id: "m", phase: "copying", mode: "cold", roles: ["target"], volumes: [{ to }] } as unknown as Move;

function targetWithoutDisk() {
  const disk = { isMounted: false };
  const reach = () => (disk.isMounted ? Promise.resolve(null) : Promise.reject(new Error("it is not mounted")));
  const copier = { readAdopted: reach, tidy: reach, discard: reach, receive: reach, seal: async () => "digest" };
  const ports = {
    node: "n1",
    clock: { now: () => Date.now(), after: (ms: number, f: () => void) => clearTimeout.bind(null, setTimeout(f, ms)) },
    log: { info: () => undefined, warn: () => undefined },
    copier: copier as unknown as Copier,
    findAwaitedDisk: () => (disk.isMounted ? undefined : "the cloud disk disk-0001"),
    onChange: () => undefined,
  };
  const target = new Target(ports, "target", move, orders);
  target.update(move, orders);
  return { target, disk };
}

it("a migration to a new cloud disk waits for its mount", async () => {
  const { target, disk } = targetWithoutDisk();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(target.receipt).toBeUndefined();
  disk.isMounted = true;
  await vi.advanceTimersByTimeAsync(1_000);
  expect(target.receipt?.state).toBe("sealed");
});

it("an aborted migration ends although its disk has never come", async () => {
  const { target } = targetWithoutDisk();
  target.update({ ...move, phase: "aborted" }, orders);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(target.receipt?.state).toBe("released");
});
