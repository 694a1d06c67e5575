import { expect, it } from "vitest";
import { chooseTests } from "./affected-tests.ts";

const importers = new Map([
  ["lock/decide.ts", ["registry.ts"]],
  ["lock/commands.ts", ["api/locks.test.ts", "lock/commands.test.ts"]],
  ["registry.ts", ["pool/decide.test.ts", "api/locks.test.ts", "lock/decide.test.ts", "lock/lock.process.test.ts"]],
]);
const choose = (changed: string, budgetSeconds: number) => chooseTests([changed], importers, () => 1, budgetSeconds);

it("a changed rule gets its own tests, then those that use its commands, and the others are named", () => {
  expect(choose("lock/decide.ts", 2)).toEqual({
    chosen: ["lock/decide.test.ts", "api/locks.test.ts"],
    left: ["pool/decide.test.ts"],
  });
});

it("no budget keeps a rule's own tests or a changed test from running", () => {
  expect(choose("lock/decide.ts", 0).chosen).toEqual(["lock/decide.test.ts"]);
  expect(choose("new/first.test.ts", 0).chosen).toEqual(["new/first.test.ts"]);
});
