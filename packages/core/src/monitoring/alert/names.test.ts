import * as fc from "fast-check";
import { expect, it } from "vitest";
import { dayText } from "../../kernel/text/day-text.ts";
import { matches } from "./names.ts";

const word = (...letters: readonly string[]) => fc.string({ unit: fc.constantFrom(...letters), maxLength: 7 });

it("a pattern matches what the regular expression for it does", async () => {
  const same = (pattern: string, text: string) =>
    matches(pattern, text) === new RegExp(`^${pattern.replaceAll("*", ".*")}$`).test(text);
  await fc.assert(fc.property(word("a", "b", ":", "*"), word("a", "b", ":"), same), { seed: 1, numRuns: 3_000 });
  expect(matches(`${"*a".repeat(100)}b`, "a".repeat(250))).toBe(false);
});

it("a day is written as Date writes it", async () => {
  const same = (at: number) => dayText(at) === new Date(at).toISOString().slice(0, 10);
  await fc.assert(fc.property(fc.integer({ min: 0, max: 5e12 }), same), { seed: 1, numRuns: 2_000 });
});
