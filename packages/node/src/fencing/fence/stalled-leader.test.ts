import { expect, it } from "vitest";
import { FenceLevelRun } from "./level-run.ts";

it.each([
  { barrierMs: 10, expected: ["off"] },
  { barrierMs: 15_000, expected: [] },
])("a leader whose read barrier takes $barrierMs ms sends $expected", async ({ barrierMs, expected }) => {
  let now = 0;
  const orders: string[] = [];
  const ports: ConstructorParameters<typeof FenceLevelRun>[0] = {
    timers: { now: () => now, after: () => () => undefined, immediate: (f) => f() },
    gateway: { barrier: async () => (now += barrierMs) },
    submit: async () => ({ ok: true, answer: true }) as never,
    openSwitch: async () => ({
      read: async () => ({ power: "on", evidence: "it is on" }),
      set: async (action) => {
        orders.push(action);
        throw new Error("no answer");
      },
      close: async () => undefined,
    }),
  };
  await new FenceLevelRun(ports, "a1", { step: 1, power: { type: "provider" } }, new AbortController().signal).run();
  expect(orders).toEqual(expected);
});
