/** The part `secrets`: the shipped agent starts workloads with ten secrets of the cluster and with none, in turns. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MiB, specOf } from "@aether/core/workload-spec/testing/specs";
import { DeclareWorkload, StopWorkload } from "@aether/core/workload/commands";
import { endWork } from "@aether/node/agent/resources/end-work";
import { logName } from "@aether/node/agent/runtime/shim";
import { textIn } from "@aether/node/agent/telemetry/reading";
import { agentFolder } from "@aether/node/configuration/agent-folder";
import { agentNodeOptions } from "@aether/node/process/node-options";
import { eventually } from "@aether/node/testing/cluster-harness";
import { Fleet } from "../agents/fleet.ts";
import { ask } from "../member-http.ts";
import { pause, type Stage } from "../stage.ts";
import type { SecretsData } from "./tables.ts";

const shipped = join(import.meta.dirname, "../../packages/cli/dist/aetherd.js");
const digits = Array.from({ length: 10 }, (_, digit) => String(digit));
/** It prints the time only if it got all ten values. */
const script = 'read -r rest <rest; [ "$S0$S1$S2$S3$S4$rest" = 0123456789 ] && date +%s%3N; exec sleep 600';
const restMs = 300;

export async function measureSecrets(stage: Stage): Promise<SecretsData> {
  const cluster = await stage.aether(undefined, undefined, true);
  const operator = await cluster.harness.material("operator", "bench");
  const fleet = new Fleet(cluster, operator);
  const folder = mkdtempSync(join(tmpdir(), "aether-secrets-"));
  const env = {
    ...process.env,
    AETHER_JOIN: fleet.addresses.join(),
    AETHER_TOKEN: await fleet.token(1),
    AETHER_DNS_UPSTREAM: "none",
  };
  const agent = spawn(process.execPath, [...agentNodeOptions, shipped, "agent", "--data-dir", folder], { env, stdio: "ignore" });
  const exited = once(agent, "exit");
  try {
    for (const digit of digits) {
      const answer = await ask(cluster.harness.nodes[0]!.address, operator, "PUT", `/v1/secrets/s${digit}`, {
        base64: btoa(digit),
      });
      if (answer?.status !== 200) throw new Error(`cannot set a secret: ${JSON.stringify(answer)}`);
    }
    const [none, ten] = [new Array<number>(), new Array<number>()];
    for (let round = 0; round <= (stage.options.quick ? 3 : 25); round++) {
      none.push(await startMs(fleet, join(folder, "tasks"), `none-${round}`, digits));
      ten.push(
        await startMs(
          fleet,
          join(folder, "tasks"),
          `ten-${round}`,
          digits.map((digit) => `\${secrets:s${digit}}`),
        ),
      );
    }
    // The first round waits for the agent to join.
    return { none: none.slice(1), ten: ten.slice(1) };
  } finally {
    fleet.stop();
    agent.kill("SIGKILL");
    await exited;
    await endWork(agentFolder(folder), "kill");
    rmSync(folder, { recursive: true, force: true });
    await stage.end(cluster);
  }
}

/** Five texts go into variables, and five into a file. */
async function startMs(fleet: Fleet, tasks: string, name: string, texts: readonly string[]): Promise<number> {
  const template = {
    command: ["sh", "-c", script],
    resources: { cpuMillis: 200, memoryBytes: 16 * MiB, diskBytes: 0 },
    environment: Object.fromEntries(texts.slice(0, 5).map((text, at) => [`S${at}`, text])),
    files: [{ path: "rest", content: texts.slice(5).join(""), mode: 0o600 }],
  };
  const submittedAt = Date.now();
  await fleet.submit(DeclareWorkload.of(name, { spec: specOf({}, template) }));
  const outputAt = await eventually(`${name} runs`, 60_000, () => {
    const id = existsSync(tasks) ? readdirSync(tasks).find((task) => task.startsWith(`${name}.`)) : undefined;
    return (id !== undefined && Number(textIn(join(tasks, id, logName)))) || undefined;
  });
  await fleet.submit(StopWorkload.of(name, {}));
  await pause(restMs);
  return outputAt - submittedAt;
}
