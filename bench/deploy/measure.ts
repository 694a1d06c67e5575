/** The part `deploy`. The method is in docs/evidence/speed.md. */
import { execFileSync } from "node:child_process";
import { hasHaproxy, Site } from "@aether/cli/internal/delivery/deploy/testing/site";
import type { Stage } from "../stage.ts";
import { sum } from "../statistics.ts";
import { measureReleases, measureShares } from "./releases.ts";
import type { DeployData, Releases } from "./tables.ts";
import { compareWithHaproxy } from "./throughput.ts";

/** Releases on each cluster. After about 45 without a pause an agent has used up its burst of receipts, and each takes seconds. */
const batches = { full: [30, 35, 35], quick: [5, 5] } as const;

export async function measureDeploy(stage: Stage): Promise<DeployData> {
  const { quick } = stage.options;
  if (!hasHaproxy)
    throw new Error("haproxy is not on the PATH: npm run test:tools unpacks it into ~/.cache/aether-proxy/usr/sbin");
  execFileSync("sh", ["-c", "command -v wrk || { echo 'wrk is not installed: apt install wrk' >&2; false; }"]);
  const onCluster = async <A>(measure: (site: Site) => Promise<A>): Promise<A> => {
    const site = stage.watch(new Site(25));
    await site.form();
    const result = await measure(site);
    await stage.end(site);
    return result;
  };
  const [first, ...others] = quick ? batches.quick : batches.full;
  const { comparisons, shares, releases } = await onCluster(async (site) => ({
    comparisons: await compareWithHaproxy(site, stage.options),
    shares: await measureShares(site, quick ? 2_000 : 20_000),
    releases: [await measureReleases(site, first)],
  }));
  for (const count of others) releases.push(await onCluster((site) => measureReleases(site, count)));
  return { releases: joined(releases), shares, comparisons };
}

const joined = (all: readonly Releases[]): Releases => ({
  switchMs: all.flatMap(({ switchMs }) => switchMs),
  confirmedMs: all.flatMap(({ confirmedMs }) => confirmedMs),
  requests: sum(all.map(({ requests }) => requests)),
  lost: sum(all.map(({ lost }) => lost)),
});
