import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { MigrationRow } from "./state.ts";

/** "memory to a2: 120 MiB of 512 MiB left, 90 MiB/s, guest slowed by 20%". */
export function describeProgress({ source, target }: MigrationRow): string {
  const progress = source.report?.progress;
  if (progress === undefined) return source.report?.why || `${source.node} connects to ${target.node}`;
  const { stage, remainingBytes, totalBytes, bytesPerSecond, throttlePercent } = progress;
  const work = stage === "checksums" ? "checksums with" : `${stage} to`;
  const slowed = throttlePercent > 0 ? `, guest slowed by ${throttlePercent}%` : "";
  return `${work} ${target.node}: ${bytesText(remainingBytes)} of ${bytesText(totalBytes)} left, ${bytesText(bytesPerSecond)}/s${slowed}`;
}
