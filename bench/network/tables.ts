/** The figures of the private network as markdown. Pure. */
import { headline, headlinesTable, type Headline } from "../headline.ts";
import { fixed, markdown, range, whole } from "../markdown.ts";
import { median } from "../statistics.ts";
import { paths, runtimes, type NetworkData, type Path, type Rates, type Start, type StartTimes } from "./figures.ts";

const comparisons = [
  { what: "across nodes, % of WireGuard by hand", path: "tunnel", base: "wireguard" },
  { what: "on one node, % of a plain veth", path: "router", base: "veth" },
  { what: "an HTTP service's lasting address, % of a direct connection", path: "lasting", base: "router" },
  { what: 'the same with `protocol = "tcp"`', path: "lastingByKernel", base: "router" },
] as const;
const loadNames = { small: "requests a second", large: "throughput" } as const;
const counts = [
  { count: "one", name: "one start" },
  { count: "hundred", name: "a hundred starts" },
] as const;

/** Each round is compared with itself, since the machine's speed drifts. */
const percentOf = (rates: Rates["loads"]["small"], path: Path, base: Path): number =>
  100 * median((rates[path] ?? []).map((rate, round) => rate / (rates[base]?.[round] ?? NaN)));

const addedBy = ({ off, enforcing }: StartTimes, figure: keyof Start): number =>
  median(enforcing.map((start, round) => start[figure] - (off[round]?.[figure] ?? NaN)));

function listStarts({ starts }: NetworkData) {
  return runtimes.flatMap((runtime) => {
    const measured = starts[runtime];
    const none = { off: [], enforcing: [] };
    return counts.map(({ count, name }) => ({
      what: `${name}: ${runtime}`,
      times: typeof measured === "string" ? none : measured[count],
    }));
  });
}

function listHeadlines(data: NetworkData): readonly Headline[] {
  const measured = comparisons.filter(({ path }) => path in data.loads.small);
  const ofRates = measured.flatMap(({ what, path, base }) =>
    (["small", "large"] as const).map((load) => headline(`${what}: ${loadNames[load]}`, percentOf(data.loads[load], path, base))),
  );
  // An interface in the router can be ready sooner than one on the engine's bridge. The network then adds nothing.
  const ofStarts = listStarts(data).map(({ what, times }) => headline(`ms added to ${what}`, Math.max(0, addedBy(times, "ms"))));
  return [...ofRates, ...ofStarts];
}

export function networkBlock(data: NetworkData): string {
  const { small, large } = data.loads;
  const rates = (Object.keys(small) as Path[]).map((path) => [paths[path], range(small[path] ?? []), range(large[path] ?? [])]);
  const starts = listStarts(data)
    .filter(({ times }) => times.off.length > 0)
    .map(({ what, times }) => [
      what,
      times.off.length,
      ...[times.off, times.enforcing].map((rounds) => whole(median(rounds.map(({ ms }) => ms)))),
      fixed(addedBy(times, "cpuMs"), 0),
    ]);
  return [
    headlinesTable(listHeadlines(data)),
    `The tunnels used ${data.engine === "kernel" ? "the kernel's WireGuard" : data.engine}. Medians, with the lowest and highest round:`,
    markdown([["path", "requests a second", "MiB a second"], ...rates]),
    markdown([["starts", "rounds", "network off, ms", "enforcing, ms", "added CPU, ms"], ...starts]),
    ...Object.values(data.starts).filter((measured) => typeof measured === "string"),
  ].join("\n\n");
}
