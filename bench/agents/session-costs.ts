/** What the same number of sessions costs the floor, and a member. Both processes are new, so that neither has freed memory to fill. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createSecureContext } from "node:tls";
import { beatMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { serverTls } from "@aether/node/internal/base/pki/tls";
import { daemonNodeOptions } from "@aether/node/internal/base/process/node-options";
import { eventually, freePort, type ClusterHarness } from "@aether/node/internal/testing/cluster-harness";
import { WebSocket } from "ws";
import type { AgentsData, SessionCosts } from "./figures.ts";
import type { Fleet } from "./fleet.ts";
import { collectedKiB, cpuDuring, inParallel, inspectArguments, spentOn, type Window } from "./meters.ts";
import { beatText } from "./sample.ts";

const sparseMs = 10_000;

/** Starts the dead follower at `place`, and moves agents to it. */
export async function memberCosts(
  fleet: Fleet,
  place: number,
  inspectorPort: number,
  sessions: number,
  window: Window,
): Promise<SessionCosts> {
  const { cluster } = fleet;
  const address = fleet.addresses[place]!;
  cluster.start(place);
  await eventually("the follower serves", 60_000, async () => (await cluster.serves(place)) || undefined);
  const pid = cluster.members[place]!.pid!;
  const emptyKiB = await collectedKiB(pid, inspectorPort);
  const emptyCpu = await cpuDuring(pid, window);
  const moved = fleet.hosts.slice(0, sessions);
  const { ms, cpuMs } = await spentOn([pid], () => inParallel(moved, (host) => host.moveTo(address)));
  const cpu = (await cpuDuring(pid, window)) - emptyCpu;
  const there = fleet.hosts.filter(({ member }) => member === address).length;
  if (Math.abs(there - sessions) > 0.01 * sessions) throw new Error(`the follower has ${there} sessions instead of ${sessions}`);
  const sessionKiB = ((await collectedKiB(pid, inspectorPort)) - emptyKiB) / sessions;
  return { handshakesPerSecond: (1_000 * sessions) / ms, handshakeCpuMs: cpuMs / sessions, sessionKiB, cpu };
}

export async function floorCosts(harness: ClusterHarness, sessions: number, window: Window): Promise<AgentsData["floor"]> {
  const inspectorPort = await freePort();
  const server = fork(join(import.meta.dirname, "floor-server.ts"), {
    silent: true,
    execArgv: [...daemonNodeOptions, ...inspectArguments(inspectorPort)],
  });
  const pid = server.pid!;
  const sockets: WebSocket[] = [];
  try {
    server.send(serverTls(await harness.material("member", "floor")));
    const [port] = (await once(server, "message", { signal: AbortSignal.timeout(30_000) })) as [number];
    const { certificate: cert, key } = await harness.material("agent", "floor");
    // Like an agent, the client does not send the CA's certificate along.
    const options = {
      secureContext: createSecureContext({ ca: [], cert, key }),
      rejectUnauthorized: false,
      perMessageDeflate: false,
    };
    const open = (): Promise<unknown> => {
      const socket = new WebSocket(`wss://127.0.0.1:${port}`, options).on("error", () => undefined);
      sockets.push(socket);
      return once(socket, "open");
    };
    const emptyKiB = await collectedKiB(pid, inspectorPort);
    const { ms, cpuMs } = await spentOn([pid], () => inParallel(Array.from({ length: sessions }), open));
    const cpu = await sending(sockets, beatMs, beatText, cpuDuring(pid, window));
    const sparseCpu = await sending(
      sockets,
      sparseMs,
      () => Buffer.from(beatText(0)),
      cpuDuring(pid, { ...window, settleMs: 0 }),
    );
    const sessionKiB = ((await collectedKiB(pid, inspectorPort)) - emptyKiB) / sessions;
    if (sockets.some(({ readyState }) => readyState !== WebSocket.OPEN)) throw new Error("the floor lost sessions");
    return { handshakesPerSecond: (1_000 * sessions) / ms, handshakeCpuMs: cpuMs / sessions, sessionKiB, cpu, sparseCpu };
  } finally {
    for (const socket of sockets) socket.terminate();
    server.kill("SIGKILL");
  }
}

/** Each socket sends at its own random phase, as agents do. */
function sending<T>(
  sockets: readonly WebSocket[],
  everyMs: number,
  message: (n: number) => string | Buffer,
  until: Promise<T>,
): Promise<T> {
  const send = (at: number, n: number): void => {
    sockets[at]!.send(message(n));
    timers[at] = setTimeout(send, everyMs, at, n + 1);
  };
  const timers = sockets.map((_, at) => setTimeout(send, Math.random() * everyMs, at, at % 2));
  return until.finally(() => timers.forEach(clearTimeout));
}
