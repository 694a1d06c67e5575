/** The figures of names as markdown. Pure. */
import { headline, headlinesTable } from "../headline.ts";
import { median } from "../statistics.ts";
import { fixed, markdown } from "../markdown.ts";
import type { AddressesData, Load, NamesData } from "./figures.ts";

const typical = (loads: readonly Load[], figure: keyof Load): number => median(loads.map((load) => load[figure]));

export function namesBlock({ services, pace, sides, deaths }: NamesData): string {
  const headlines = [
    headline(`p99 at ${pace} queries a second`, typical(sides[0]?.paced ?? [], "p99Ms"), " ms"),
    headline("the same against dnsmasq", typical(sides[0]?.paced ?? [], "p99Ms") / typical(sides[1]?.paced ?? [], "p99Ms"), "×"),
    ...Object.entries(deaths).map(([what, ms]) =>
      headline(`new answer after the ${what}'s death, worst`, Math.max(...ms) / 1_000, " s"),
    ),
  ];
  const loads = sides.map(({ name, flat, paced }) => [
    name,
    fixed(typical(flat, "perSecond"), 0),
    ...[typical(flat, "p99Ms"), typical(paced, "p50Ms"), typical(paced, "p99Ms")].map((ms) => fixed(ms, 2)),
    [...flat, ...paced].reduce((sum, { lost }) => sum + lost, 0),
  ]);
  const times = Object.entries(deaths).map(([what, ms]) => [what, ms.length, fixed(median(ms), 0), fixed(Math.max(...ms), 0)]);
  return [
    headlinesTable(headlines),
    `A records of ${services} services, asked by dnsperf. Medians of the rounds.`,
    markdown([["resolver", "answers a second, flat out", "p99 ms there", "paced p50 ms", "paced p99 ms", "lost"], ...loads]),
    markdown([["SIGKILL of", "samples", "median ms", "worst ms"], ...times]),
  ].join("\n\n");
}

export function addressesBlock(data: AddressesData): string {
  const rows = data.map(({ load, direct, kernel, relay }) => {
    const ratio = (rates: readonly number[]): number => median(rates.map((rate, round) => rate / (direct[round] ?? 0)));
    return { load, direct: median(direct), kernel: ratio(kernel), relay: ratio(relay) };
  });
  return [
    headlinesTable(rows.map(({ load, kernel }) => headline(`the kernel's path, % of direct: ${load}`, 100 * kernel))),
    markdown([
      ["load", "direct, requests a second", "kernel, of direct", "relay, of direct"],
      ...rows.map(({ load, direct, kernel, relay }) => [load, fixed(direct, 0), fixed(kernel, 2), fixed(relay, 2)]),
    ]),
  ].join("\n\n");
}
