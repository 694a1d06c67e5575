/** `npm run bench -- leases [--agents N]`: one step of the part `agents` by itself. The leader is killed under a fleet of idle agents. */
import { loadavg } from "node:os";
import { join } from "node:path";
import { beatMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { leaderDeath } from "./agents/failures.ts";
import { Fleet } from "./agents/fleet.ts";
import { requireOpenFiles } from "./agents/meters.ts";
import { parseBench } from "./options.ts";
import { pause, Stage } from "./stage.ts";

const program = join(import.meta.dirname, "../packages/node/dist/aetherd.js");
const parsed = parseBench(process.argv.slice(2), { program, results: "", scratch: "" });
if (!parsed.ok) throw new Error(parsed.why);
const { options } = parsed.request;
requireOpenFiles(options.agents);

const stage = new Stage({ ...options, etcd: false });
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.once(signal, () => void stage.dispose().finally(() => process.exit(130)));
let fleet: Fleet | undefined;
try {
  const cluster = await stage.aether(undefined, undefined, true);
  fleet = new Fleet(cluster, await cluster.harness.material("operator", "bench"));
  await fleet.add(options.agents);
  await pause(3 * beatMs);
  const load = loadavg()[0]?.toFixed(1);
  const { agents, confirmedMs, leasesLapsed } = await leaderDeath(fleet, await cluster.leader());
  console.log(`load average ${load}: the leader dies with ${agents} of ${options.agents} sessions`);
  console.log(`all are confirmed after ${(confirmedMs / 1_000).toFixed(1)} s, and ${leasesLapsed} leases lapse`);
} finally {
  fleet?.stop();
  await stage.dispose();
}
