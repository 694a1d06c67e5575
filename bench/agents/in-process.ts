/** `node --expose-gc in-process.ts AGENTS HEARTBEATS`: scripted agents at two hubs and the leader's controllers. Prints one line of JSON. */
import { agentFeatureLevel } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import type { AgentFrame } from "@aether/core/internal/cluster/agent-protocol/frames";
import { beatMs, relayMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { tokenIdOf } from "@aether/core/internal/cluster/agent-protocol/token";
import { CreateAgentToken } from "@aether/core/internal/cluster/agent-token/commands";
import { JoinAgent, LabelAgent, ReportAgent } from "@aether/core/internal/cluster/agent/commands";
import { currentGeneration } from "@aether/core/internal/cluster/generation/state";
import { secretHash } from "@aether/node/internal/agent/link/keys";
import type { Accepted } from "@aether/node/internal/cluster/agent-sessions/hub";
import type { AgentCertificate } from "@aether/node/internal/cluster/agent-sessions/ports";
import { Lab } from "@aether/node/internal/cluster/agent-sessions/testing/lab";
import type { InProcessStep } from "./figures.ts";
import { beatText } from "./sample.ts";

const [count = 0, heartbeats = 0] = process.argv.slice(2).map(Number);
const hello = { t: "hello", level: agentFeatureLevel, version: "0.0.0", boot: "first" } satisfies AgentFrame;
const lab = new Lab();
const got = { views: 0, leases: 0 };
const link = {
  send: (text: string): void => {
    if (text.startsWith('{"t":"view"')) got.views += 1;
    else if (text.includes('"lease":true')) got.leases += 1;
    else if (!text.startsWith('{"t":"broadcast"')) throw new Error(`an agent was sent ${text}`);
  },
  close: () => undefined,
};

async function joinAll(): Promise<readonly AgentCertificate[]> {
  const hash = secretHash("bench");
  lab.submit(CreateAgentToken.of(tokenIdOf(hash), { hash, uses: count }));
  await lab.clock.advance(0);
  const stamp = {
    epoch: { generation: currentGeneration(lab.leader.world)?.generation ?? 0, index: 1 },
    boot: hello.boot,
    sequence: 1,
  };
  const state = { version: hello.version, level: agentFeatureLevel, running: 0, strays: [], refused: [], obeys: null };
  const joins = Array.from({ length: count }, async (_, n) => {
    const name = `box-${n}`;
    const key = secretHash(`key ${n}`);
    lab.submit(JoinAgent.of(name, { hash, key, address: "192.0.2.7" }));
    lab.submit(ReportAgent.of(name, { stamp, state }));
    return JSON.parse(await lab.authority.certify(name, key)) as AgentCertificate;
  });
  await lab.clock.advance(relayMs);
  return Promise.all(joins);
}

/** In each round every agent sends one heartbeat. Frames are decoded from bytes, as those of a socket are. */
async function beat(sessions: readonly Accepted[], rounds: number): Promise<void> {
  const phases = beatMs / relayMs;
  for (let tick = 0; tick < rounds * phases; tick++) {
    const frame = Buffer.from(beatText(Math.floor(tick / phases)));
    for (let at = tick % phases; at < count; at += phases) sessions[at]!.onFrame(frame.toString());
    await lab.clock.advance(relayMs);
    lab.reported.length = 0;
  }
  // The last confirmations leave in slices.
  await lab.clock.advance(relayMs);
}

/** CPU microseconds for each of the frames that `f` must bring about. */
async function microsEach(kind: keyof typeof got, frames: number, f: () => Promise<void>): Promise<number> {
  got[kind] = 0;
  const before = process.cpuUsage();
  await f();
  const { user, system } = process.cpuUsage(before);
  if (got[kind] !== frames) throw new Error(`${got[kind]} ${kind} instead of ${frames}`);
  return (user + system) / frames;
}

function heapKiB(): number {
  gc!();
  return process.memoryUsage().heapUsed / 1024;
}

const certificates = await joinAll();
const emptyKiB = heapKiB();
const sessions = certificates.map((certificate, n) => lab.members[n % 2]!.hub.accept(link, certificate, "192.0.2.7"));
const greetingMicros = await microsEach("views", count, () => {
  for (const session of sessions) session.onFrame(JSON.stringify(hello));
  return lab.clock.advance(0);
});
await beat(sessions, 4);
const rounds = 2 * Math.ceil(heartbeats / count / 2);
const beatMicros = await microsEach("leases", rounds * count, () => beat(sessions, rounds));
const sessionKiB = (heapKiB() - emptyKiB) / count;
const changes = heartbeats / 20;
const changeMicros = await microsEach("views", changes, async () => {
  for (let n = 0; n < changes; n++) {
    lab.submit(LabelAgent.of(certificates[n % count]!.name, { labels: { n: String(n) } }));
    if (n % 100 === 0) await lab.clock.advance(1);
  }
});
const cpu = (100 * beatMicros * count) / (1_000 * beatMs);
console.log(JSON.stringify({ agents: count, cpu, sessionKiB, greetingMicros, changeMicros } satisfies InProcessStep));
