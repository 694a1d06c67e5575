/** Parsers of /proc, after the kernel's Documentation/filesystems/proc.rst and accounting/psi.rst. */
import type { Telemetry } from "@aether/core/internal/cluster/agent/telemetry";
import { decimal, numberOr, unknown, within } from "./reading.ts";

export interface CpuTicks {
  readonly count: number;
  readonly busy: number;
  readonly idle: number;
  readonly steal: number;
}

export function parseStat(text: string): CpuTicks {
  const columns = /^cpu +(.*)\n/.exec(text)?.[1]?.split(" ") ?? [];
  const sum = (...places: readonly number[]): number => places.reduce((all, at) => all + decimal(columns[at]), 0);
  // user nice system idle iowait irq softirq steal. The time of guests follows, but user and nice include it.
  return { count: text.match(/^cpu\d+ /gm)?.length ?? 0, busy: sum(0, 1, 2, 5, 6), idle: sum(3, 4), steal: sum(7) };
}

export function cpuUse(before: CpuTicks, now: CpuTicks): Telemetry["cpu"] {
  const busy = now.busy - before.busy;
  const idle = now.idle - before.idle;
  const steal = now.steal - before.steal;
  const all = Math.min(busy, idle, steal) >= 0 ? busy + idle + steal : Number.NaN;
  return { count: within(now.count, 1), usedPercent: within((100 * busy) / all), stealPercent: within((100 * steal) / all) };
}

/** PID_MAX_LIMIT. */
const tasksMax = 2 ** 22;

export function parseLoad(text: string): Telemetry["load"] {
  const found = /^(\S+) (\S+) (\S+) /.exec(text);
  const at = (place: number) => within(decimal(found?.[place]), 0, tasksMax);
  return { one: at(1), five: at(2), fifteen: at(3) };
}

export function parsePressure(text: string): Telemetry["pressure"]["io"] {
  const stall = (kind: string) => {
    const found = new RegExp(`^${kind} avg10=(\\S+) avg60=(\\S+) avg300=(\\S+) `, "m").exec(text);
    const averages = { avg10: decimal(found?.[1]), avg60: decimal(found?.[2]), avg300: decimal(found?.[3]) };
    return Object.values(averages).every((percent) => percent >= 0 && percent <= 100) ? averages : unknown;
  };
  return { some: stall("some"), full: stall("full") };
}

export function parseMemory(text: string): Omit<Telemetry["memory"], "bandwidthBytesPerSecond"> {
  const bytes = (name: string): number => 1024 * decimal(new RegExp(`^${name}: *(\\d+) kB$`, "m").exec(text)?.[1]);
  const totalBytes = within(bytes("MemTotal"), 1);
  const swapTotalBytes = within(bytes("SwapTotal"));
  return {
    totalBytes,
    availableBytes: within(bytes("MemAvailable"), 0, numberOr(totalBytes, -1)),
    committedBytes: within(bytes("Committed_AS"), 1),
    swapTotalBytes,
    swapFreeBytes: within(bytes("SwapFree"), 0, numberOr(swapTotalBytes, -1)),
  };
}
