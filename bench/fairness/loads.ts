/** What the busy client does. */
import type { Command } from "@aether/core/internal/kernel/command";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { dialStream, makeDial } from "@aether/node/internal/agent/link/dial";
import { AgentStreams } from "@aether/node/internal/agent/workloads/streams/serve";
import { channels, StreamEnd } from "@aether/node/internal/agent/workloads/streams/stream-end";
import type { ClientTlsOptions } from "@aether/node/internal/base/pki/tls";
import { openHop } from "@aether/node/internal/cluster/client/open-hop";
import type { StreamAnswer, StreamClient } from "@aether/node/internal/cluster/client/stream-client";
import type { Equip, Fleet } from "../agents/fleet.ts";

export const declarations = 4_000;
const readers = 8;
const readingMs = 5_000;
const foundBytes = 16 * 1024 * 1024;

/** Resolves with the milliseconds until the answer. */
export async function timeCommand(client: StreamClient, command: Command): Promise<number> {
  const beganAt = performance.now();
  const answer = await new Promise<StreamAnswer>((resolve) => client.submit(command, crypto.randomUUID(), resolve));
  if (!answer.ok) throw new Error(answer.rejection.message);
  return performance.now() - beganAt;
}

/** Resolves with the milliseconds until the last answer. */
export async function declareAll(client: StreamClient): Promise<number> {
  const spec = specOf();
  const commands = Array.from({ length: declarations }, (_, number) => DeclareWorkload.of(`work-${number}`, { spec }));
  const times = await Promise.all(commands.map((command) => timeCommand(client, command)));
  return Math.max(...times);
}

export async function readRepeatedly(read: () => Promise<unknown>): Promise<{ readonly count: number }> {
  const until = performance.now() + readingMs;
  let count = 0;
  const repeat = async (): Promise<void> => {
    for (; performance.now() < until; count++) await read();
  };
  await Promise.all(Array.from({ length: readers }, repeat));
  return { count };
}

export async function searchLogs(address: string, tls: ClientTlsOptions, node: string): Promise<void> {
  const socket = await openHop(address, "/v1/workloads/work-0/logs", tls);
  if ("rejected" in socket) throw new Error(socket.message);
  const end = new StreamEnd(socket);
  let received = 0;
  end.receive(channels.stdout).on("data", (bytes: Buffer) => (received += bytes.length));
  socket.send(JSON.stringify({ t: "log-search", node, follow: false }));
  await end.closed;
  if (received !== foundBytes) throw new Error(`a search gave ${received} of ${foundBytes} bytes`);
}

/** Answers the question "stream". A search finds its bytes at no cost, which is the most that a node can ask of the members that relay them. */
export function serveSearches({ hosts }: Fleet, ...[name, identity, key]: Parameters<Equip>) {
  const unsupported = () => Promise.reject(new Error("this node only searches"));
  async function* search(): AsyncGenerator<Buffer> {
    yield Buffer.alloc(foundBytes, "line\n");
  }
  const streams = new AgentStreams({ logs: { search }, logFile: () => undefined, exec: unsupported, copyVolume: unsupported });
  const dial = makeDial(key);
  const member = (): string => hosts.find((host) => host.name === name)?.member ?? "";
  return (body: unknown) => streams.answer(body, (path) => dialStream(dial, member(), identity, path));
}
