import { expect, it } from "vitest";
import type { StepContext } from "../../maintenance/operation/handler.ts";
import type { FlipNote } from "./note.ts";
import { FlipSteps, type FlipPorts } from "./steps.ts";

it("reports a verified flip only when a power cut would keep that note", async () => {
  // The trial's process has renamed its note, and has not synced the folder yet.
  const note = { operation: "5f0c1e7a", phase: "verified", replicated: [], isClosed: true } as unknown as FlipNote;
  let [syncs, afterPowerCut] = [0, "trial"];
  const ports: Partial<FlipPorts> = {
    clock: { now: () => 0, after: (_ms, f) => clearImmediate.bind(null, setImmediate(f)) },
    signal: new AbortController().signal,
    command: async () => undefined,
    readNote: async () => note,
    readDrbd: async () => [],
    async syncNote() {
      if (++syncs === 1) throw new Error("EIO");
      afterPowerCut = note.phase;
    },
  };
  const context = { signal: ports.signal, report: () => undefined } as unknown as StepContext;
  const step = { operation: note.operation, step: "flip", attempt: 1, order: note.order };
  const { outcome } = await new FlipSteps(ports as FlipPorts).run(step, context);
  expect([outcome, afterPowerCut]).toEqual(["done", "verified"]);
});
