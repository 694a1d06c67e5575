/** What nodes or a tenant have reserved, in words. */
import type { Usage } from "@aether/core/internal/workloads/capacity/shapes";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { Column } from "../../base/terminal/table.ts";

export const dimensions = [
  { name: "cpu", key: "cpuMillis", text: (millis: number) => String(millis / 1_000) },
  { name: "memory", key: "memoryBytes", text: bytesText },
  { name: "disk", key: "diskBytes", text: bytesText },
  { name: "instances", key: "instances", text: String },
] as const;

export const usageColumns = <Row>(used: (row: Row) => Usage, quota?: (row: Row) => Partial<Usage>): readonly Column<Row>[] =>
  dimensions.map(({ name, key, text }) => ({
    title: name.toUpperCase(),
    right: true,
    cell: (row) =>
      [used(row)[key], quota?.(row)[key] ?? []]
        .flat()
        .map((amount) => text(amount))
        .join("/"),
  }));
