import { expect, it } from "vitest";
import { StrangerLimits } from "./limits.ts";

it("one address cannot use up the login requests of the others, and many together have a limit too", () => {
  const limits = new StrangerLimits();
  const admitted = (addressOf: (at: number) => string, now: number): number =>
    Array.from({ length: 1_000 }, (_, at) => limits.admits(addressOf(at), now)).filter(Boolean).length;
  expect([admitted(() => "a", 0), admitted(String, 0), admitted(() => "a", 5_000)]).toEqual([60, 140, 10]);
});
