/** The shipped agent in a process of its own, on a real cluster, is given 100 workloads. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MiB, specOf } from "@aether/core/workload-spec/testing/specs";
import { DeclareWorkload } from "@aether/core/workload/commands";
import { endWork } from "@aether/node/agent/resources/end-work";
import { logName } from "@aether/node/agent/runtime/shim";
import { textIn } from "@aether/node/agent/telemetry/reading";
import { agentFolder } from "@aether/node/configuration/agent-folder";
import { agentNodeOptions } from "@aether/node/process/node-options";
import { eventually } from "@aether/node/testing/cluster-harness";
import { Fleet } from "../agents/fleet.ts";
import { residentMiB } from "../process-costs.ts";
import { pause, type Stage } from "../stage.ts";
import type { AgentFigures } from "./figures.ts";

const workloads = 100;
/** So many are timed. They get the CPU that a start needs; the others are small, so that all fit. */
const timed = 10;
const shipped = join(import.meta.dirname, "../../packages/cli/dist/aetherd.js");

export async function realAgent(stage: Stage): Promise<AgentFigures> {
  const cluster = await stage.aether(undefined, undefined, true);
  const fleet = new Fleet(cluster, await cluster.harness.material("operator", "bench"));
  const token = await fleet.token(1);
  const folder = mkdtempSync(join(tmpdir(), "aether-startup-"));
  const env = { ...process.env, AETHER_JOIN: fleet.addresses.join(), AETHER_TOKEN: token, AETHER_NODE_NAME: "box" };
  const agent = spawn(process.execPath, [...agentNodeOptions, shipped, "agent", "--data-dir", folder], { env, stdio: "ignore" });
  const exited = once(agent, "exit");
  try {
    await eventually("the agent has reported", 30_000, () =>
      fleet.rowOf({ name: "box" }).then(
        ({ row }) => row.report ?? undefined,
        () => undefined,
      ),
    );
    return await fill(fleet, agent.pid!, join(folder, "tasks"), stage.options.quick ? 3 : 12);
  } finally {
    fleet.stop();
    agent.kill("SIGKILL");
    await exited;
    await endWork(agentFolder(folder), "kill");
    rmSync(folder, { recursive: true, force: true });
    await stage.end(cluster);
  }
}

async function fill(fleet: Fleet, pid: number, tasks: string, seconds: number): Promise<AgentFigures> {
  const run = async (n: number): Promise<number> => {
    const resources = { cpuMillis: n < timed ? 200 : 10, memoryBytes: 16 * MiB, diskBytes: 0 };
    const spec = specOf({}, { command: ["sh", "-c", "date +%s%3N; exec sleep 600"], resources });
    const submittedAt = Date.now();
    await fleet.submit(DeclareWorkload.of(`work-${n}`, { spec }));
    const outputAt = await eventually(`work-${n} runs`, 60_000, () => {
      const id = existsSync(tasks) ? readdirSync(tasks).find((name) => name.startsWith(`work-${n}.`)) : undefined;
      return (id !== undefined && Number(textIn(join(tasks, id, logName)))) || undefined;
    });
    return outputAt - submittedAt;
  };
  await pause(2_000);
  const [idleMiB, startMs, samples] = [residentMiB(pid), new Array<number>(), new Array<number>()];
  while (startMs.length < timed) startMs.push(await run(startMs.length));
  await Promise.all(Array.from({ length: workloads - timed }, (_, n) => run(timed + n)));
  while (samples.length < seconds) samples.push(await pause(1_000).then(() => residentMiB(pid)));
  return { workloads, startMs, idleMiB, residentMiB: samples };
}
