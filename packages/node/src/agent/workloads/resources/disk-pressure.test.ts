import { statfs } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, vi } from "vitest";
import { repeat } from "../../repeat.ts";
import { DiskPressure } from "./disk-pressure.ts";

vi.mock("node:fs/promises", { spy: true });
vi.mock("node:timers/promises", () => ({ setTimeout: vi.fn(async () => undefined) }));

it("checks more often as the free space falls", async () => {
  const freeGiB = [100, 8, 0];
  const pressure = new DiskPressure("/data", async () => []);
  const check = async (): Promise<void> => {
    vi.mocked(statfs).mockResolvedValueOnce({ bavail: freeGiB.shift(), bsize: 2 ** 30 } as never);
    await pressure.findEvictions([]);
  };
  const isOver = (): boolean => freeGiB.length === 0;
  await repeat(5_000, 0, check, isOver, () => pressure.pauseMs);
  expect(vi.mocked(sleep).mock.calls.map(([ms]) => ms)).toEqual([250, 5_000, 2_000, 250]);
});
