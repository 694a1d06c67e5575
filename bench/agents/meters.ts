/** How the bench of agents drives work, and reads what it costs other processes. */
import { readOpenFilesMax } from "@aether/node/internal/base/process/usage";
import { inspect } from "../inspector.ts";
import { cpuMsOf, residentMiB } from "../process-costs.ts";
import { pause, report } from "../stage.ts";
import { quantile, sum } from "../statistics.ts";
import type { Latency } from "./figures.ts";

/** How long heartbeats get to spread out, and how long CPU is then measured. */
export interface Window {
  readonly settleMs: number;
  readonly ms: number;
}

const inFlight = 64;

/** The first failure ends it. */
export async function inParallel<T>(items: readonly T[], f: (item: T) => Promise<unknown>): Promise<void> {
  // A generator, because a loop that throws closes it for all.
  const shared = (function* () {
    yield* items;
  })();
  const work = async (): Promise<void> => {
    for (const item of shared) await f(item);
  };
  await Promise.all(Array.from({ length: inFlight }, work));
}

/** `cpuMs` is of all these processes together. */
export async function spentOn<T>(
  pids: readonly number[],
  f: () => Promise<T>,
): Promise<{ result: T; ms: number; cpuMs: number }> {
  const before = sum(pids.map(cpuMsOf));
  const began = performance.now();
  const result = await f();
  return { result, ms: performance.now() - began, cpuMs: sum(pids.map(cpuMsOf)) - before };
}

/** Percent of a core. */
export async function cpuDuring(pid: number, window: Window): Promise<number> {
  await pause(window.settleMs);
  return cpuUntil(pid, pause(window.ms));
}

export async function cpuUntil(pid: number, end: Promise<unknown>): Promise<number> {
  const { ms, cpuMs } = await spentOn([pid], () => end);
  return (100 * cpuMs) / ms;
}

export const inspectArguments = (port: number): readonly string[] => [
  `--inspect=127.0.0.1:${port}`,
  "--inspect-publish-uid=http",
];

/** Resident memory after a full collection. */
export async function collectedKiB(pid: number, inspectorPort: number): Promise<number> {
  const inspector = await inspect(inspectorPort, "");
  await inspector.heapBytes().finally(() => inspector.close());
  await pause(200);
  return residentMiB(pid) * 1024;
}

export const latency = (ms: readonly number[]): Latency => ({ p50: quantile(ms, 0.5), p99: quantile(ms, 0.99) });

/** Shows each figure at once, so that a later failure does not lose it. */
export async function step<T>(what: string, work: Promise<T>): Promise<T> {
  report(`  ${process.uptime().toFixed(0).padStart(4)} s  ${what}`);
  const figures = await work;
  report(
    `          ${JSON.stringify(figures, (_, value: unknown) => (typeof value === "number" ? Number(value.toFixed(2)) : value))}`,
  );
  return figures;
}

export function requireOpenFiles(agents: number): void {
  const files = 2 * agents + 2_000;
  if ((readOpenFilesMax() ?? Infinity) < files)
    throw new Error(`${agents} agents need ${files} open files: raise ulimit -n, or lower --agents`);
}
