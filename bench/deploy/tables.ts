/** The figures of deployments as markdown. Pure. */
import { headline, headlinesTable, type Headline } from "../headline.ts";
import { highest, median, quantile } from "../statistics.ts";
import { fixed, markdown, whole } from "../markdown.ts";

export interface Releases {
  /** For each release: until the last entrance answered from it, and until the log said that all had confirmed it. */
  readonly switchMs: readonly number[];
  readonly confirmedMs: readonly number[];
  /** From each release's request to its end. */
  readonly releaseMs: readonly number[];
  readonly requests: number;
  readonly lost: number;
}

export interface Share {
  readonly proxy: string;
  readonly requests: number;
  readonly candidate: number;
}

export interface Round {
  readonly perSecond: number;
  /** Of the proxy's processes, for each request. */
  readonly cpuMicros: number;
}

export interface Comparison {
  readonly upstream: string;
  readonly entrance: readonly Round[];
  readonly alone: readonly Round[];
  /** HAProxy alone, with fixed values for the forwarding headers that an entrance adds. */
  readonly forwarding: readonly Round[];
}

export interface DeployData {
  readonly releases: Releases;
  readonly shares: readonly Share[];
  readonly comparisons: readonly Comparison[];
}

/** Shares of one core. */
export interface IdleEntrance {
  readonly build: string;
  readonly proxy: string;
  readonly routes: number;
  readonly agentPercent: number;
  readonly proxyPercent: number;
}

export const idleEntrancesBlock = (figures: readonly IdleEntrance[]): string =>
  markdown([
    ["build", "proxy", "routes", "agent, % of a core", "proxy, % of a core"],
    ...figures.map((each) => [each.build, each.proxy, each.routes, fixed(each.agentPercent, 2), fixed(each.proxyPercent, 2)]),
  ]);

export const splitPercent = 5;

export function deployBlock({ releases, shares, comparisons }: DeployData): string {
  const { switchMs, confirmedMs, releaseMs, requests, lost } = releases;
  const headlines = [
    headline("blue-green switch, median", quantile(switchMs, 0.5), " ms"),
    headline("blue-green switch, p99", quantile(switchMs, 0.99), " ms"),
    headline(`lost of ${whole(requests)} requests in ${switchMs.length} releases`, lost),
    headline(
      "time of the last 20 releases against the first 20",
      median(releaseMs.slice(-20)) / median(releaseMs.slice(0, 20)),
      "×",
    ),
    ...shares.map(shareHeadline),
    ...comparisons.map(rateHeadline),
  ];
  const times = Object.entries({ "the last entrance answers from the new release": switchMs, "all have confirmed": confirmedMs });
  const spread = times.map(([what, ms]) => [what, ...[median(ms), quantile(ms, 0.99), highest(ms)].map((one) => fixed(one, 1))]);
  const rates = comparisons.flatMap(({ upstream, entrance, alone, forwarding }) =>
    Object.entries({ entrance, "HAProxy alone": alone, "HAProxy with the same headers": forwarding }).map(([name, rounds]) => [
      upstream,
      name,
      whole(median(rounds.map(({ perSecond }) => perSecond))),
      fixed(median(rounds.map(({ cpuMicros }) => cpuMicros)), 1),
    ]),
  );
  return [
    headlinesTable(headlines),
    markdown([["from the switch's entry until", "median ms", "p99 ms", "worst ms"], ...spread]),
    markdown([["instance", "through", "requests a second", "proxy's CPU a request, µs"], ...rates]),
  ].join("\n\n");
}

/** Each request is a new visitor, so the share is a matter of chance: the margin is three standard deviations. */
function shareHeadline({ proxy, requests, candidate }: Share): Headline {
  const percent = (100 * candidate) / requests;
  const margin = 3 * Math.sqrt((splitPercent * (100 - splitPercent)) / requests);
  const expected = `${splitPercent} ± ${fixed(margin, 2)} %`;
  return headline(`share of ${whole(requests)} requests, ${proxy}, where chance gives ${expected}`, percent, " %");
}

function rateHeadline({ upstream, entrance, alone }: Comparison): Headline {
  const ratio = median(entrance.map(({ perSecond }, round) => perSecond / (alone[round]?.perSecond ?? Number.NaN)));
  return headline(`requests a second against HAProxy alone, to ${upstream}`, ratio, "×");
}
