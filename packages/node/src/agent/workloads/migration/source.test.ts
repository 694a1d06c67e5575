import { setImmediate as settled } from "node:timers/promises";
import type { MigrationView } from "@aether/core/internal/migration/vm/protocol";
import { expect, it, vi } from "vitest";
import { emptyView } from "../../link/view.ts";
import type { Orders } from "../../ports.ts";
import type { MigrationPorts } from "./ports.ts";
import { Source } from "./source.ts";

it.each([
  ["deletes them when the target has confirmed it", "committed", ["db.0.data"], {}],
  ["only closes them if they are to be kept", "committed", ["db.0.data closed"], { keepMs: 1 }],
  ["still has them when a recovery has lost it", "aborted", [], { keepMs: 1 }],
])("a source keeps its disks after the commit, and %s", async (_name, phase, gone, limits) => {
  const deleted: string[] = [];
  const driver = {
    deleteVolume: (id: string) => Promise.resolve(void deleted.push(id)),
    closeVolume: (id: string) => Promise.resolve(void deleted.push(`${id} closed`)),
  };
  const ports = { node: "a1", driver, log: { info: () => undefined }, recordOf: () => undefined, onChange: () => undefined };
  const orders = { view: emptyView, settled: true } as Orders;
  const source = new Source(ports as unknown as MigrationPorts, "0000000a", "db.0.1", orders);
  const show = async (view: object) => {
    source.update(orders, { volumes: [{ id: "db.0.data", driver: "folder" }], limits, ...view } as unknown as MigrationView);
    await settled();
    return [source.isReleased, [...deleted]];
  };
  expect(await show({ phase: "committed", keepsCopy: true })).toEqual([false, []]);
  expect(await show({ phase })).toEqual([true, gone]);
});

it("a source that has just booted waits for its first lease before it sends", async () => {
  const send = vi.fn<() => Promise<never>>(() => new Promise(() => undefined));
  const driver = { send, runs: () => true, readNote: () => "", writeNote: () => undefined, findBlockers: async () => [] };
  const ports = { driver, clock: { now: () => 0 }, recordOf: () => ({ task: {} }) };
  const booted = { view: emptyView, settled: true, leaseUntil: 0 } as Orders;
  const leased = { ...booted, leaseUntil: 30_000 };
  const source = new Source(ports as unknown as MigrationPorts, "0000000a", "db.0.1", booted);
  for (const orders of [booted, leased]) {
    source.update(orders, { phase: "transferring" } as MigrationView);
    await settled();
    expect(send).toHaveBeenCalledTimes(orders === leased ? 1 : 0);
  }
});
