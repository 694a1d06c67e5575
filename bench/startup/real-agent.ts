/** The shipped agent in a process of its own, on a real cluster, is given 100 workloads. */
import { MiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { eventually } from "@aether/node/internal/testing/cluster-harness";
import { Fleet } from "../agents/fleet.ts";
import { startShippedAgent, type ShippedAgent } from "../agents/shipped-agent.ts";
import { residentMiB } from "../process-costs.ts";
import { pause, type Stage } from "../stage.ts";
import type { AgentFigures } from "./figures.ts";

const workloads = 100;
/** So many are timed. They get the CPU that a start needs; the others are small, so that all fit. */
const timed = 10;

export async function realAgent(stage: Stage): Promise<AgentFigures> {
  const cluster = await stage.aether(undefined, undefined, true);
  const fleet = new Fleet(cluster, await cluster.harness.material("operator", "bench"));
  const agent = await startShippedAgent(fleet, { AETHER_NODE_NAME: "box" });
  try {
    await eventually("the agent has reported", 30_000, () =>
      fleet.rowOf({ name: "box" }).then(
        ({ row }) => row.report ?? undefined,
        () => undefined,
      ),
    );
    return await fill(agent, stage.options.quick ? 3 : 12);
  } finally {
    fleet.stop();
    await agent.end();
    await stage.end(cluster);
  }
}

async function fill(agent: ShippedAgent, seconds: number): Promise<AgentFigures> {
  const run = (n: number): Promise<number> => {
    const resources = { cpuMillis: n < timed ? 200 : 10, memoryBytes: 16 * MiB, diskBytes: 0 };
    const spec = specOf({}, { command: ["sh", "-c", "date +%s%3N; exec sleep 600"], resources });
    return agent.startMs(`work-${n}`, spec);
  };
  await pause(2_000);
  const idleMiB = residentMiB(agent.pid);
  const startMs = new Array<number>();
  const samples = new Array<number>();
  while (startMs.length < timed) startMs.push(await run(startMs.length));
  await Promise.all(Array.from({ length: workloads - timed }, (_, n) => run(timed + n)));
  while (samples.length < seconds) samples.push(await pause(1_000).then(() => residentMiB(agent.pid)));
  return { workloads, startMs, idleMiB, residentMiB: samples };
}
