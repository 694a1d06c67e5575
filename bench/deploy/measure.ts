/**
 * The part `deploy`. Blue-green releases follow each other under load, on three entrances. A switch counts from the time in its
 * log entry until the last entrance has answered from the new release. Then wrk loads an entrance, a HAProxy without rules, and
 * one that only adds the forwarding headers, in turns and with the same instance behind them.
 */
import { execFileSync } from "node:child_process";
import { hasHaproxy, Site } from "@aether/cli/internal/delivery/deploy/testing/site";
import type { Stage } from "../stage.ts";
import { measureReleases, measureShares } from "./releases.ts";
import type { DeployData } from "./tables.ts";
import { compareWithHaproxy } from "./throughput.ts";

export async function measureDeploy(stage: Stage): Promise<DeployData> {
  const { quick } = stage.options;
  if (!hasHaproxy) throw new Error("haproxy is not installed; npm run test:tools fetches it");
  execFileSync("sh", ["-c", "command -v wrk || { echo 'wrk is not installed: apt install wrk' >&2; false; }"]);
  const site = stage.watch(new Site(25));
  await site.form();
  const comparisons = await compareWithHaproxy(site, stage.options);
  const shares = await measureShares(site, quick ? 2_000 : 20_000);
  const releases = await measureReleases(site, quick ? 10 : 100);
  await stage.end(site);
  return { releases, shares, comparisons };
}
