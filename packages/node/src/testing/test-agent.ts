/** An agent in this process, over real sockets, that stores nothing. For tests and benches. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { agentFeatureLevel } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { parseToken } from "@aether/core/internal/cluster/agent-protocol/token";
import { systemClock } from "@aether/raft/internal/driver/system-clock";
import { Agent } from "../agent/agent.ts";
import { makeDial } from "../agent/link/dial.ts";
import { isFinal, joinOnce, type JoinRefusal } from "../agent/link/join.ts";
import { isSignedBy } from "../agent/link/keys.ts";
import type { AgentIdentity, AgentPorts } from "../agent/ports.ts";

/** Tries for as long as the cluster is not ready. */
export async function joinTestAgent(
  address: string,
  tokenText: string,
  name: string,
  key: string,
): Promise<AgentIdentity | JoinRefusal> {
  const token = parseToken(tokenText);
  if (token === null) throw new Error("that is no token");
  for (let left = 100; ; left--) {
    const result = await joinOnce({ address, token, name, key });
    if (!("reason" in result) || isFinal(result) || left === 0) return result;
    await sleep(200);
  }
}

const nothing = (): undefined => undefined;

/** All ports but the dialler. */
export const idlePorts = (): Omit<AgentPorts, "dial"> => ({
  version: "0.0.0",
  level: agentFeatureLevel,
  boot: randomUUID(),
  clock: systemClock,
  random: Math.random,
  isSignedBy,
  saveIdentity: async () => undefined,
  saveView: async () => undefined,
  telemetry: nothing,
  topics: new Map(),
  log: { info: nothing, warn: nothing },
  onEnd: nothing,
});

export function startTestAgent(identity: AgentIdentity, key: string, ports: Partial<AgentPorts> = {}): Agent {
  const agent = new Agent({ ...idlePorts(), dial: makeDial(key), ...ports }, identity);
  agent.start();
  return agent;
}
