/** Applications with a service `db` and one repository, on nodes of this release that report what the test says. */
import { agentFeatureLevel as level } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import { jobsOf } from "@aether/core/internal/storage/job/state";
import { Site } from "../../../delivery/deployments/testing/site.ts";
import { id, made, report } from "./job-market.ts";

export const blueprintOf = (name: string): string => `name = "${name}"
[backup]
repository = "/backups"
password = "\${secrets:restic}"
[[services]]
name = "db"
command = ["run"]
cpu = 0.1
volumes = [{ name = "data", path = "data", size = "1GiB" }]
`;

export const lastJob = (site: Site): string => jobsOf(site.world, id).at(-1)!.id;

/** The application `blog` runs on a1, and has one backup. */
export async function backedUpBlog(): Promise<Site> {
  const site = new Site();
  const from = featureLevelOf(site.world);
  if (from !== level) site.apply([FeatureLevelRaised.of("home", { from, level })]);
  for (const node of ["a1", "a2", "edge"]) site.reportAgent(node, { level, hostName: `host-${node}` });
  site.box("a2").silent = true;
  await site.deploy(blueprintOf("blog"));
  await site.pass(20_000);
  site.box("a2").silent = false;
  await site.order("BackUpApplication", "blog");
  await report(site, lastJob(site), { outcome: made });
  await report(site, lastJob(site), { outcome: {} });
  return site;
}
