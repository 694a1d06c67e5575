import { expect, it } from "vitest";
import { simulateCloudDisks } from "./run.ts";

const seeds = Number(process.env["AETHER_DISK_SEEDS"] ?? 8);
const situations = [
  "fencedWhileRunning",
  "deletion",
  "drain",
  "lateCalls",
  "nodesForDemand",
  "CloudDiskMovePlanned",
  "CloudDiskAssigned",
];

it("runs with cloud disks break no rule, and meet the situations that the rules are about", { timeout: 3_600_000 }, async () => {
  const met = new Set<string>();
  for (let seed = 1; seed <= seeds; seed++) {
    const counts = await simulateCloudDisks(seed).catch((cause: Error) =>
      Promise.reject(new Error(`seed ${seed}: ${cause.message}`, { cause })),
    );
    for (const name of Object.keys(counts)) met.add(name);
  }
  expect(situations.filter((name) => !met.has(name))).toEqual([]);
});
