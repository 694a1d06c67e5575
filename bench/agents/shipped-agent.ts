/** The shipped agent in a process of its own, and how long its workloads take to start. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { endWork } from "@aether/node/internal/agent/workloads/resources/end-work";
import { logName } from "@aether/node/internal/agent/workloads/runtime/shim";
import { agentFolder } from "@aether/node/internal/cluster/configuration/agent-folder";
import { agentNodeOptions } from "@aether/node/internal/base/process/node-options";
import { eventually } from "@aether/node/internal/testing/cluster-harness";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { Fleet } from "./fleet.ts";

const shipped = join(import.meta.dirname, "../../packages/cli/dist/aetherd.js");

export interface ShippedAgent {
  readonly pid: number;
  /** From the submission to the time in milliseconds that the workload prints. */
  startMs(name: string, spec: WorkloadSpec): Promise<number>;
  /** Kills it and its workloads, and removes its folder. */
  end(): Promise<void>;
}

export async function startShippedAgent(fleet: Fleet, variables: Readonly<Record<string, string>>): Promise<ShippedAgent> {
  const env = { ...process.env, AETHER_JOIN: fleet.addresses.join(), AETHER_TOKEN: await fleet.token(1), ...variables };
  const folder = mkdtempSync(join(tmpdir(), "aether-agent-"));
  const tasks = join(folder, "tasks");
  const agent = spawn(process.execPath, [...agentNodeOptions, shipped, "agent", "--data-dir", folder], { env, stdio: "ignore" });
  const exited = once(agent, "exit");
  return {
    pid: agent.pid!,
    async startMs(name, spec) {
      const submittedAt = Date.now();
      await fleet.submit(DeclareWorkload.of(name, { spec }));
      const outputAt = await eventually(`${name} runs`, 60_000, () => {
        const id = existsSync(tasks) ? readdirSync(tasks).find((task) => task.startsWith(`${name}.`)) : undefined;
        return (id !== undefined && Number(textIn(join(tasks, id, logName)))) || undefined;
      });
      return outputAt - submittedAt;
    },
    async end() {
      agent.kill("SIGKILL");
      await exited;
      await endWork(agentFolder(folder), "kill");
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
