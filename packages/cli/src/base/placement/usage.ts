/** What instances use, read and in words. */
import type { InstanceUsageShown } from "@aether/core/internal/scheduling/workload/usage";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { clientOf, type Api } from "../context/api.ts";
import type { Column } from "../terminal/table.ts";

export async function readUsage(
  api: Api,
  only: Readonly<Record<string, string | undefined>>,
): Promise<readonly InstanceUsageShown[]> {
  return (await clientOf(api).workloads.usage({ query: only })).instances;
}

/** In cores, as a workload file gives it. */
export const coresText = (millis: number | null | undefined): string => (millis == null ? "-" : (millis / 1_000).toFixed(2));
export const sizeText = (bytes: number | null | undefined): string => (bytes == null ? "-" : bytesText(bytes));

export const usageColumns: readonly Column<Pick<InstanceUsageShown, "usage">>[] = [
  { title: "CPU", cell: ({ usage }) => coresText(usage?.cpuMillis), right: true },
  { title: "MEMORY", cell: ({ usage }) => sizeText(usage?.memoryBytes), right: true },
  { title: "DISK", cell: ({ usage }) => sizeText(usage?.diskBytes), right: true },
];
