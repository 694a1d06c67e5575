/** The figures of backups of volumes as markdown. Pure. */
import { headline, headlinesTable } from "../headline.ts";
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
  const headlines = steps.map(({ name, ours, byHand }) => headline(`${name}, beside restic by hand`, ours / byHand, "×"));
  const rows = steps.map(({ name, ours, byHand, rounds }) => [name, rounds, fixed(ours / 1_000, 2), fixed(byHand / 1_000, 2)]);
  return [headlinesTable(headlines), markdown([["", "rounds", "`aether volume`, s", `${data.restic} by hand, s`], ...rows])].join(
    "\n\n",
  );
}
