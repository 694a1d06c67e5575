/** The figures of the private network as markdown, and the goals judged from them. Pure. */
import { atLeast, atMost, targetsTable, type TargetRow } from "../goals.ts";
import { fixed, markdown, range, whole } from "../markdown.ts";
import { median } from "../statistics.ts";
import { paths, runtimes, type NetworkData, type Path, type Rates, type Start, type StartTimes } from "./figures.ts";

const comparisons = [
  { what: "across nodes, % of WireGuard by hand", path: "tunnel", base: "wireguard", least: 90 },
  { what: "on one node, % of a plain veth", path: "router", base: "veth", least: 80 },
  { what: "an HTTP service's lasting address, % of a direct connection", path: "lasting", base: "router", least: 70 },
] as const;
const loadNames = { small: "requests a second", large: "throughput" } as const;
const counts = [
  { count: "one", name: "one start", mostMs: 100 },
  { count: "hundred", name: "a hundred starts", mostMs: 1_500 },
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
    return counts.map(({ count, name, mostMs }) => ({
      what: `${name}: ${runtime}`,
      mostMs,
      times: typeof measured === "string" ? none : measured[count],
    }));
  });
}

function listGoals(data: NetworkData): readonly TargetRow[] {
  const ofRates = comparisons.flatMap(({ what, path, base, least }) =>
    (["small", "large"] as const).map((load) =>
      atLeast(`${what}: ${loadNames[load]}`, percentOf(data.loads[load], path, base), least),
    ),
  );
  // An interface in the router can be ready sooner than one on the engine's bridge. The network then adds nothing.
  const ofStarts = listStarts(data).map(({ what, times, mostMs }) =>
    atMost(`ms added to ${what}`, Math.max(0, addedBy(times, "ms")), mostMs, ""),
  );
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
    targetsTable(listGoals(data)),
    `The tunnels used ${data.engine === "kernel" ? "the kernel's WireGuard" : data.engine}. Medians, with the lowest and highest round:`,
    markdown([["path", "requests a second", "MiB a second"], ...rates]),
    markdown([["starts", "rounds", "network off, ms", "enforcing, ms", "added CPU, ms"], ...starts]),
    ...Object.values(data.starts).filter((measured) => typeof measured === "string"),
  ].join("\n\n");
}
