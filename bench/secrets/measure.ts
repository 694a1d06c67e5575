/** The part `secrets`: the shipped agent starts workloads with ten secrets of the cluster and with none, in turns. */
import { MiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { StopWorkload } from "@aether/core/internal/workloads/workload/commands";
import { Fleet } from "../agents/fleet.ts";
import { startShippedAgent, type ShippedAgent } from "../agents/shipped-agent.ts";
import { ask } from "../member-http.ts";
import { pause, type Stage } from "../stage.ts";
import type { SecretsData } from "./tables.ts";

const digits = Array.from({ length: 10 }, (_, digit) => String(digit));
/** It prints the time only if it got all ten values. */
const script = 'read -r rest <rest; [ "$S0$S1$S2$S3$S4$rest" = 0123456789 ] && date +%s%3N; exec sleep 600';
const restMs = 300;

export async function measureSecrets(stage: Stage): Promise<SecretsData> {
  const cluster = await stage.aether(undefined, undefined, true);
  const operator = await cluster.harness.material("operator", "bench");
  const fleet = new Fleet(cluster, operator);
  const agent = await startShippedAgent(fleet, { AETHER_DNS_UPSTREAM: "none" });
  try {
    for (const digit of digits) {
      const answer = await ask(cluster.harness.nodes[0]!.address, operator, "PUT", `/v1/secrets/s${digit}`, {
        base64: btoa(digit),
      });
      if (answer?.status !== 200) throw new Error(`cannot set a secret: ${JSON.stringify(answer)}`);
    }
    const none = new Array<number>();
    const ten = new Array<number>();
    for (let round = 0; round <= (stage.options.quick ? 3 : 25); round++) {
      none.push(await startMs(fleet, agent, `none-${round}`, digits));
      ten.push(
        await startMs(
          fleet,
          agent,
          `ten-${round}`,
          digits.map((digit) => `\${secrets:s${digit}}`),
        ),
      );
    }
    // The first round waits for the agent to join.
    return { none: none.slice(1), ten: ten.slice(1) };
  } finally {
    fleet.stop();
    await agent.end();
    await stage.end(cluster);
  }
}

/** Five texts go into variables, and five into a file. */
async function startMs(fleet: Fleet, agent: ShippedAgent, name: string, texts: readonly string[]): Promise<number> {
  const template = {
    command: ["sh", "-c", script],
    resources: { cpuMillis: 200, memoryBytes: 16 * MiB, diskBytes: 0 },
    environment: Object.fromEntries(texts.slice(0, 5).map((text, at) => [`S${at}`, text])),
    files: [{ path: "rest", content: texts.slice(5).join(""), mode: 0o600 }],
  };
  const ms = await agent.startMs(name, specOf({}, template));
  await fleet.submit(StopWorkload.of(name, {}));
  await pause(restMs);
  return ms;
}
