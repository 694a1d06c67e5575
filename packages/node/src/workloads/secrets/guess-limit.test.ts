import { expect, it } from "vitest";
import { GuessLimit } from "./guess-limit.ts";

it("after ten wrong values, a dry run confirms none for the rest of the hour", () => {
  const limit = new GuessLimit();
  for (const value of "0000123456789") expect(limit.admit("db", value, "changed", 0)).toBeNull();
  const refusal = limit.admit("db", "right", "unchanged", 1);
  expect(refusal).toMatchObject({ reason: "conflict" });
  expect(limit.admit("db", "wrong", "changed", 1)).toEqual(refusal);
  expect(limit.admit("mail", "right", "unchanged", 1)).toBeNull();
  expect(limit.admit("db", "right", "unchanged", 3_600_000)).toBeNull();
});

it("a value that is then deployed is no guess", () => {
  const limit = new GuessLimit();
  for (const value of "0123456789abc") {
    expect(limit.admit("db", value, "changed", 0)).toBeNull();
    limit.forget("db", value);
  }
});
