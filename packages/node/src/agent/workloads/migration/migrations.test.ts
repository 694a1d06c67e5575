import { setImmediate as settled } from "node:timers/promises";
import { machineRecord } from "@aether/core/internal/migration/vm/testing/machine";
import { expect, it } from "vitest";
import { emptyView } from "../../link/view.ts";
import { Migrations } from "./migrations.ts";
import type { MigrationPorts, Reception } from "./ports.ts";

const never = () => new Promise<never>(() => undefined);

it.each([
  ["that has arrived has its source's record until its QEMU answers", true, machineRecord],
  ["that has booted anew after the commit has none until then", false, undefined],
])("a guest %s", async (_name, isResumed, record) => {
  let task: object = { id: "db.0.2", template: { vm: { engine: "qemu" } }, incoming: {} };
  const receive = (_task: unknown, { onResumed }: Reception) => (isResumed && onResumed(50), never());
  const migrations = new Migrations({
    node: "a2",
    driver: { receive, readHardware: never, readNote: () => "" },
    clock: { after: () => () => undefined },
    log: { info: () => undefined },
    inherited: new Set(),
    tasks: () => [task],
    recordOf: () => ({ task, stage: "launched", report: { phase: "running" } }),
    onChange: () => undefined,
  } as unknown as MigrationPorts);
  const show = (phase: string) => {
    const view = { phase, source: { node: "a1" }, target: { node: "a2", placement: "db.0.2" }, machine: machineRecord };
    migrations.obey({ view: { ...emptyView, things: { "migration/m1": view } }, carries: true, settled: true, leaseUntil: 0 });
    return settled();
  };
  await show("transferring");
  task = { ...task, incoming: undefined, arrival: { migration: "m1" } };
  await show("committed");
  expect(migrations.machineOf("db.0.2")).toEqual(record);
});
