/** The figures of backups of volumes as markdown, and the goals judged from them. Pure. */
import { atMost, targetsTable } from "../goals.ts";
import { median } from "../statistics.ts";
import { fixed, markdown } from "../markdown.ts";

/** Milliseconds, one for each round. */
export interface VolumesData {
  readonly bytes: number;
  readonly restic: string;
  readonly backup: { readonly ours: number[]; readonly byHand: number[] };
  readonly restore: { readonly ours: number[]; readonly byHand: number[] };
}

export function volumesBlock(data: VolumesData): string {
  const steps = (["backup", "restore"] as const).map((step) => {
    const ours = median(data[step].ours);
    const byHand = median(data[step].byHand);
    return { name: `${step} of ${data.bytes / 2 ** 20} MiB`, ours, byHand, rounds: data[step].ours.length };
  });
  const goals = steps.map(({ name, ours, byHand }) => atMost(`${name}, beside restic by hand`, ours / byHand, 1.1, "×"));
  const rows = steps.map(({ name, ours, byHand, rounds }) => [name, rounds, fixed(ours / 1_000, 2), fixed(byHand / 1_000, 2)]);
  return [targetsTable(goals), markdown([["", "rounds", "`aether volume`, s", `${data.restic} by hand, s`], ...rows])].join(
    "\n\n",
  );
}
