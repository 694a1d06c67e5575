/** The figures of fencing as markdown. Pure. */
import { headline, headlinesTable } from "../headline.ts";
import { median, quantile } from "../statistics.ts";
import { fixed, markdown } from "../markdown.ts";
import type { Death, FencingData } from "./figures.ts";

const levelNames = { provider: "power-off", lease: "lease" };
const phases = ["suspectedMs", "offMs", "provenMs", "placedMs", "reportedMs"] as const;

const servingS = (deaths: readonly Death[], q: number): number =>
  quantile(
    deaths.flatMap(({ servingMs }) => servingMs),
    q,
  ) / 1_000;

function phaseOf(deaths: readonly Death[], phase: (typeof phases)[number]): string {
  const times = deaths.flatMap((death) => death[phase] ?? []);
  return times.length === 0 ? "" : fixed(median(times) / 1_000, 1);
}

export function fencingBlock({ deaths }: FencingData): string {
  const cases = [...Map.groupBy(deaths, ({ level, servingMs }) => `${servingMs.length} by ${levelNames[level]}`)];
  const headlines = cases.map(([name, own]) => headline(`${name}, p99`, servingS(own, 0.99), " s"));
  const rows = cases.map(([name, own]) => [
    name,
    own.length,
    own.flatMap(({ servingMs }) => servingMs).length,
    ...[0.5, 0.99].map((q) => fixed(servingS(own, q), 1)),
    ...phases.map((phase) => phaseOf(own, phase)),
  ]);
  const head = [
    "workloads",
    "deaths",
    "samples",
    "serving p50",
    "serving p99",
    "suspected",
    "off",
    "proven",
    "all placed",
    "all reported",
  ];
  return [
    headlinesTable(headlines),
    "Seconds after the death. The last five columns are medians over deaths.",
    markdown([head, ...rows]),
  ].join("\n\n");
}
