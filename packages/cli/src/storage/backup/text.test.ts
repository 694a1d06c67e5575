import { expect, it } from "vitest";
import { newerForeignText } from "./text.ts";

it("warns of another application's backup only if it would have been chosen", () => {
  const backups = [
    { id: "0000000a", at: 20, madeFor: "store" },
    { id: "0000000b", at: 40 },
  ];
  expect(newerForeignText(backups, 10, Infinity)).toMatch(/the application store; .* --backup 0000000a/);
  expect(newerForeignText(backups, 10, 15)).toBe("");
  expect(newerForeignText(backups, 30, Infinity)).toBe("");
});
