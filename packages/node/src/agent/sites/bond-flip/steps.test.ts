import { expect, it, onTestFinished, vi } from "vitest";
import type { StepContext } from "../../maintenance/operation/handler.ts";
import type { FlipNote } from "./note.ts";
import { FlipSteps, type FlipPorts } from "./steps.ts";

it("reports a verified flip only when a power cut would keep that note", async () => {
  // The trial's process has renamed its note, and has not synced the folder yet.
  const note = { operation: "5f0c1e7a", phase: "verified", replicated: [], isClosed: true } as unknown as FlipNote;
  let syncs = 0;
  let afterPowerCut = "trial";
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

it("tells the trial when its agent has been without the members for the link's timeout, and not for a short loss", async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const note = { operation: "5f0c1e7a", phase: "verified", order: { linkTimeoutMs: 8_000 } } as FlipNote;
  const session = { fault: null as string | null, heardAt: 0 };
  const marks: number[] = [];
  const ports: Partial<FlipPorts> = {
    clock: { now: () => Date.now(), after: (ms, f) => clearTimeout.bind(null, setTimeout(f, ms)) },
    signal: new AbortController().signal,
    readNote: async () => note,
    startTrial: async () => undefined,
    sessionFault: () => session.fault,
    heardAt: () => session.heardAt,
    markCutOff: async () => void marks.push(Date.now()),
  };
  void new FlipSteps(ports as FlipPorts);
  for (const [fault, heardAt, forMs] of [
    ["reset", 0, 7_000],
    [null, 7_000, 9_000],
    ["timeout", 12_000, 9_000],
  ] as const) {
    Object.assign(session, { fault, heardAt });
    await vi.advanceTimersByTimeAsync(forMs);
  }
  expect(marks).toEqual([20_000]);
});
