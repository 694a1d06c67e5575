import { expect, it } from "vitest";
import { repeat } from "../../repeat.ts";
import { pauseMsWith } from "./disk-pressure.ts";

it("the disk is checked more often as its free space falls", () => {
  expect([100, 8, 0].map((freeGiB) => pauseMsWith(freeGiB * 2 ** 30))).toEqual([5_000, 2_000, 250]);
});

it("the shorter pause takes the place of the usual one", async () => {
  let checks = 0;
  const check = async (): Promise<void> => void (checks += 1);
  const isOver = (): boolean => checks === 2;
  await repeat(3_600_000, 0, check, isOver, () => pauseMsWith(0));
  expect(checks).toBe(2);
});
