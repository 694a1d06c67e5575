/** The figures of volumes' migrations as markdown. Pure. */
import { headline, headlinesTable } from "../headline.ts";
import { fixed, markdown } from "../markdown.ts";
import { median } from "../statistics.ts";

export interface VolumeCopy {
  /** Until the target has synced all; until the commit, with both checksums; and the whole command, with the full verification. */
  readonly copyMs: number;
  readonly switchMs: number;
  readonly totalMs: number;
}

export interface VolumeMigrationData {
  readonly dataMiB: number;
  readonly ours: VolumeCopy[];
  readonly rsyncMs: number[];
  /** The highest resident memory of either agent, with an eighth of the data and with all. */
  readonly agentMiB: { readonly small: number; readonly full: number };
}

export function volumeMigrationBlock({ dataMiB, ours, rsyncMs, agentMiB }: VolumeMigrationData): string {
  const ms = (stage: keyof VolumeCopy): number => median(ours.map((each) => each[stage]));
  const headlines = [
    headline(`the time to copy ${dataMiB} MiB, beside rsync over ssh`, ms("copyMs") / median(rsyncMs), "×"),
    headline("an agent's memory, beside that with an eighth of the data", agentMiB.full / agentMiB.small, "×"),
  ];
  const row = (name: string, tookMs: number) => [name, fixed(tookMs / 1_000, 2), fixed((1_000 * dataMiB) / tookMs, 0)];
  return [
    headlinesTable(headlines),
    markdown([
      [`median of ${ours.length}`, "s", "MiB/s"],
      row("rsync over ssh, and sync", median(rsyncMs)),
      row("the copy, synced", ms("copyMs")),
      row("until the commit, with both checksums", ms("switchMs")),
      row("the whole command, with the full verification", ms("totalMs")),
    ]),
    `An agent took at most ${fixed(agentMiB.small, 0)} MiB with an eighth of the data, and ${fixed(agentMiB.full, 0)} MiB with all.`,
  ].join("\n\n");
}
