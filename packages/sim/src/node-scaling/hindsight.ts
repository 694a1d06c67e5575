/**
 * The machine hours of a plan that knows the whole demand. It repacks all instances each minute at no cost, largest first. It orders each
 * machine `bootMinutes` ahead, deletes it the moment that it is spare, and none of its launches fails.
 */
import { services, type Replicas } from "./demand.ts";

export function hindsightHours(demand: readonly Replicas[], roomGiB: number, members: number, bootMinutes: number): number {
  const needed = demand.map((replicas) => Math.max(0, countMachines(replicas, roomGiB) - members));
  const billed = needed.map((_, minute) => Math.max(...needed.slice(minute, minute + bootMinutes + 1)));
  return billed.reduce((sum, count) => sum + count, 0) / 60;
}

function countMachines(replicas: Replicas, roomGiB: number): number {
  const sizes = Object.entries(replicas).flatMap(([name, count]) => Array.from({ length: count }, () => services[name] ?? 0));
  const free: number[] = [];
  for (const size of sizes.toSorted((a, b) => b - a)) {
    const at = free.findIndex((room) => room >= size);
    if (at < 0) free.push(roomGiB - size);
    else free[at] = (free[at] ?? 0) - size;
  }
  return free.length;
}
