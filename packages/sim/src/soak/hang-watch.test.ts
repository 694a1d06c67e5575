import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { expect, it, onTestFinished, vi } from "vitest";
import { watchForHang } from "./hang-watch.ts";

function watch(program: string, limitMs: number) {
  const worker = new Worker(program, { eval: true });
  const onHang = vi.fn<() => void>();
  const stop = watchForHang(worker, limitMs, onHang);
  onTestFinished(async () => {
    stop();
    await worker.terminate();
  });
  return onHang;
}

it.each([
  ["an endless loop", "for (;;);"],
  ["a wait for nothing", "require('node:worker_threads').parentPort.on('message', () => {});"],
])(
  "%s is a hang",
  async (_, program) => {
    const onHang = watch(program, 50);
    await vi.waitFor(() => expect(onHang).toHaveBeenCalledOnce(), 30_000);
  },
  60_000,
);

it("a run that gets no time on a core is no hang", async () => {
  const onHang = watch("Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);", 700);
  await sleep(2_200);
  expect(onHang).not.toHaveBeenCalled();
});
