/** The figures of role bundles as markdown. Pure. */
import { headline, headlinesTable } from "../headline.ts";
import { fixed, markdown } from "../markdown.ts";
import { highest, median, sum } from "../statistics.ts";
import type { PullFigures } from "./pulls.ts";

const phases = ["build", "verify", "stage"] as const;
export type Phases<A> = Readonly<Record<(typeof phases)[number], A>>;

interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
  /** The highest resident memory of a process. */
  readonly peakMiB: number;
}

export interface ArchiveFigures {
  readonly dataMiB: number;
  readonly ours: Phases<Cost>[];
  readonly byHand: Phases<Cost>[];
}

export interface BundlesData {
  readonly archive: ArchiveFigures;
  readonly pulls?: PullFigures;
}

export function bundlesBlock({ archive: { dataMiB, ours, byHand }, pulls }: BundlesData): string {
  const total = (rounds: typeof ours): number => median(rounds.map((round) => sum(phases.map((phase) => round[phase].seconds))));
  const peakMiB = (phase: keyof Phases<Cost>): number => highest(ours.map((round) => round[phase].peakMiB));
  const headlines = [
    headline(`building, verifying and staging ${dataMiB} MiB, beside tar, zstd and sha256sum`, total(ours) / total(byHand), "×"),
    headline("the memory for that", highest(phases.map(peakMiB)), " MiB"),
    headline("elections while agents pull a role bundle", pulls?.elections ?? NaN),
    headline("leases that lapse meanwhile", pulls?.leasesLapsed ?? NaN),
  ];
  const rows = phases.map((phase) => [
    phase,
    ...(["seconds", "cpuSeconds"] as const).flatMap((key) =>
      [ours, byHand].map((rounds) => fixed(median(rounds.map((round) => round[phase][key])), 1)),
    ),
    fixed(peakMiB(phase), 0),
  ]);
  const titles = [`median of ${ours.length}`, "Aether, s", "by hand, s", "Aether, CPU s", "by hand, CPU s", "Aether, most MiB"];
  return [headlinesTable(headlines), markdown([titles, ...rows]), ...(pulls ? [formatPulls(pulls)] : [])].join("\n\n");
}

function formatPulls({ agents, bytes, blobs, ms, cpuMs, agentsCpuMs, failures, refusals, commitMs }: PullFigures): string {
  return markdown([
    [`${agents} agents pull ${fixed(bytes / 2 ** 20, 0)} MiB each, in ${blobs} blobs`, ""],
    ["until all have their role, s", fixed(ms / 1_000, 1)],
    ["CPU of the three members, s", fixed(cpuMs / 1_000, 1)],
    ["CPU of the agents, s", fixed(agentsCpuMs / 1_000, 1)],
    ["requests that a busy member refused", `${refusals}`],
    ["attempts that failed", `${failures}`],
    ["a commit meanwhile, median ms", fixed(commitMs.p50, 0)],
    ["the slowest commit, ms", fixed(commitMs.slowest, 0)],
  ]);
}
