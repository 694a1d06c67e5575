import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it } from "vitest";
import { OneAtATime } from "./one-at-a-time.ts";

it("begins work only when the work before it has settled, and gives a failure only to its own caller", async () => {
  const queue = new OneAtATime();
  const slow = Promise.withResolvers<void>();
  const seen: string[] = [];
  const first = queue.run(() => slow.promise);
  const second = queue.run(() => seen.push("second"));
  const settled = queue.settle().then(() => seen.push("settled"));
  await nextTurn();
  expect(seen).toEqual([]);

  slow.reject(new Error("the disk is full"));
  await expect(first).rejects.toThrow("the disk is full");
  await Promise.all([second, settled]);
  expect(seen).toEqual(["second", "settled"]);
});
