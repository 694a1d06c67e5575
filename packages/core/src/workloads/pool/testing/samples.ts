import { PoolRemoved, PoolSet } from "../events.ts";

const overcommit = { cpuOvercommit: 3, memoryOvercommit: 1, balloonOvercommit: 1.5, hostReservePercent: 10 };
const pool = {
  selector: { disk: "nvme" },
  ...overcommit,
  weights: { cpu: 40, memory: 40, disk: 20 },
  preemption: true,
  biddersMax: 256,
  fenceAfterMs: 5_000,
  fenceGuardNodes: 3,
  fenceGuardPercent: 30,
};

export const samples = [PoolSet.of("fast", { pool }), PoolRemoved.of("fast", {})];
