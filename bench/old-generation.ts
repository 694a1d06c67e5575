/** Counts the bytes that reach V8's old generation in running daemons, from the sizes before and after each garbage collection. */
import type { GCProfilerResult } from "node:v8";
import type { Inspector } from "./inspector.ts";

type Collection = GCProfilerResult["statistics"][number];

const startProfiler = `(globalThis.gcProfiler = new (process.getBuiltinModule("node:v8").GCProfiler)()).start()`;
const stopProfiler = "gcProfiler.stop().statistics";

/** For each daemon, while `load` runs. */
export async function oldBytesOf(inspectors: readonly Inspector[], load: () => Promise<unknown>): Promise<number[]> {
  await Promise.all(inspectors.map((inspector) => inspector.evaluate(startProfiler)));
  await load();
  return Promise.all(inspectors.map(async (inspector) => sumGrowth((await inspector.evaluate(stopProfiler)) as Collection[])));
}

/** The old generation grows in a collection by what is promoted, and between two by what is allocated there. NaN without a collection. */
function sumGrowth(collections: readonly Collection[]): number {
  const sizes = collections.flatMap(({ beforeGC, afterGC }) => [oldSize(beforeGC), oldSize(afterGC)]);
  if (sizes.length === 0) return Number.NaN;
  return sizes.reduce((sum, size, at) => sum + Math.max(0, size - (sizes[at - 1] ?? size)), 0);
}

const oldSize = ({ heapSpaceStatistics }: Collection["beforeGC"]): number =>
  heapSpaceStatistics.find(({ spaceName }) => spaceName === "old_space")?.spaceUsedSize ?? Number.NaN;
