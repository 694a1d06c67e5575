import type { Command } from "@aether/core/internal/kernel/command";
import { MemoryWorld } from "@aether/core/internal/kernel/memory-world";
import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import { expect, it } from "vitest";
import { makeLog } from "../../base/process/log.ts";
import { ManualStore } from "./testing/manual-store.ts";
import { Worker } from "./worker.ts";

const ids = Array.from({ length: 300 }, (_, n) => `door-${n}`);

/** A pass over 300 subjects, each with a command. A review and a decision take 1 ms each. */
function startPass(onWork: (worker: Worker) => void = () => undefined) {
  const clock = makeManualClock(0);
  const workByTurn = [0];
  const submitted: string[] = [];
  const work = (): void => {
    clock.skip(1);
    workByTurn[0]!++;
    onWork(worker);
  };
  const immediate = (run: () => void): void =>
    clock.immediate(() => {
      workByTurn.unshift(0);
      run();
    });
  const store = new ManualStore(new MemoryWorld([]), ({ id }, done) => {
    work();
    submitted.push(id);
    done({ ok: true, index: 1, version: 1, changed: true, replayed: false });
  });
  function* reconcile() {
    const commands: Command[] = [];
    for (const id of ids) {
      work();
      commands.push({ type: "Open", id });
      yield;
    }
    return commands;
  }
  const log = makeLog(
    () => undefined,
    () => new Date(0),
  );
  const parts = { node: "n1", store, timers: { ...clock, immediate }, clock, log };
  const worker: Worker = new Worker({ name: "opener", start: () => ({ reconcile }) }, parts);
  return { ended: clock.advance(0), workByTurn, submitted };
}

it("a long pass and its commands take one slice of each turn, and keep their order", async () => {
  const { ended, workByTurn, submitted } = startPass();
  await ended;
  expect(submitted).toEqual(ids);
  expect(Math.max(...workByTurn)).toBe(10);
});

it("a pass takes no further step once its controller has stopped", async () => {
  const { ended, workByTurn, submitted } = startPass((worker) => void worker.stop());
  await ended;
  expect([workByTurn[0], submitted]).toEqual([1, []]);
});
