/** The figures of backups of whole machines as markdown. Pure. */
import { headline, headlinesTable } from "../headline.ts";
import { fixed, markdown } from "../markdown.ts";
import { median } from "../statistics.ts";

export interface DiskTimes {
  readonly diskGiB: number;
  readonly firstMs: number;
  /** One for each round. */
  readonly laterMs: number[];
  readonly readBytes: number[];
}

export interface MachineBackupsData {
  readonly changedMiB: number;
  readonly small: DiskTimes;
  readonly large: DiskTimes;
}

export function machineBackupsBlock({ changedMiB, small, large }: MachineBackupsData): string {
  const name = `backup of ${changedMiB} MiB of changes on ${large.diskGiB} GiB, beside ${small.diskGiB} GiB`;
  const ratio = headline(name, median(large.laterMs) / median(small.laterMs), "×");
  const rows = [small, large].map(({ diskGiB, firstMs, laterMs, readBytes }) => [
    `${diskGiB} GiB`,
    fixed(firstMs / 1_000, 1),
    laterMs.length,
    fixed(median(laterMs) / 1_000, 2),
    fixed(median(readBytes) / 2 ** 20, 0),
  ]);
  return [
    headlinesTable([ratio]),
    markdown([["disk", "first backup, s", "rounds", "later backup, s", "read, MiB"], ...rows]),
  ].join("\n\n");
}
