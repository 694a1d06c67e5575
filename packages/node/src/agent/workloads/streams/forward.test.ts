/** The agent's end of forwarded connections, between a real server and a websocket that stands for the member. */
import { once } from "node:events";
import { createServer, type AddressInfo, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import type { Task } from "../runtime/runtime.ts";
import type { StreamFrame } from "./hop.ts";
import { AgentStreams } from "./serve.ts";
import { channels, StreamEnd } from "./stream-end.ts";

async function startAgent(changes: object = {}) {
  const server = createServer({ allowHalfOpen: true }).listen(0, "127.0.0.1");
  const member = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  await Promise.all([once(server, "listening"), once(member, "listening")]);
  const accepted: Socket[] = [];
  server.on("connection", (socket) => accepted.push(socket.on("error", () => undefined)));
  const { port } = server.address() as AddressInfo;
  const template = {
    ports: [
      { name: "sql", protocol: "tcp" },
      { name: "stats", protocol: "udp" },
    ],
  };
  const task = { template, host: "127.0.0.1", ports: { sql: port, stats: port, stray: port }, ...changes } as unknown as Task;
  const streams = new AgentStreams({
    logFile: () => undefined,
    copyVolume: async () => undefined,
    exec: () => Promise.reject(new Error("unused")),
    locate: () => task,
  });
  onTestFinished(async () => {
    await streams.stop();
    for (const socket of accepted) socket.destroy();
    server.close();
    member.close();
  });
  async function dial(): Promise<WebSocket> {
    const ws = new WebSocket(`ws://127.0.0.1:${(member.address() as AddressInfo).port}`);
    await once(ws, "open");
    return ws;
  }
  async function order(request: object) {
    const [[ws]] = await Promise.all([once(member, "connection"), streams.answer({ ticket: "t" }, dial)]);
    const end = new StreamEnd(ws as WebSocket);
    const output = end.receive(channels.stdout);
    const nextFrame = () => new Promise<StreamFrame>((resolve) => (end.onFrame = resolve));
    (ws as WebSocket).send(JSON.stringify({ placement: "db.0.1", ...request }));
    return { end, output, nextFrame, first: await nextFrame() };
  }
  async function connect() {
    const [stream, [socket]] = await Promise.all([order({ t: "forward", port: "sql" }), once(server, "connection")]);
    return { ...stream, socket: socket as Socket };
  }
  return { server, accepted, order, connect };
}

it("goes on receiving after the instance has ended its side", async () => {
  const { end, output, socket, nextFrame } = await (await startAgent()).connect();
  const last = nextFrame();
  socket.end("hello");
  expect((await output.toArray()).join("")).toBe("hello");
  await end.transmit(channels.stdin, [Buffer.from("later")]);
  expect((await socket.toArray()).join("")).toBe("later");
  expect(await last).toEqual({ t: "exit", code: 0 });
});

it("holds back a client whose server does not read", async () => {
  const { end, socket } = await (await startAgent()).connect();
  const megabyte = Buffer.alloc(2 ** 20);
  let taken = 0;
  function* source() {
    for (; taken < 48; taken++) yield megabyte;
  }
  void end.transmit(channels.stdin, source());
  await sleep(500);
  // The kernel's buffers take some megabytes.
  expect(taken).toBeLessThan(24);
  let bytes = 0;
  for await (const chunk of socket) bytes += (chunk as Buffer).length;
  expect(bytes).toBe(48 * 2 ** 20);
});

it("a broken stream is a reset for the instance, and a reset is a fault for the client", async () => {
  const agent = await startAgent();
  const broken = await agent.connect();
  broken.end.abort();
  await expect(broken.socket.toArray()).rejects.toThrow("ECONNRESET");
  const reset = await agent.connect();
  reset.socket.resetAndDestroy();
  expect(await reset.nextFrame()).toMatchObject({ t: "fault", message: "a connection to its port sql broke: ECONNRESET" });
  expect(reset.output.writableEnded).toBe(false);
});

it.each([
  ["stray", {}, "declares no TCP port stray"],
  ["stats", {}, "declares no TCP port stats"],
  ["sql", { host: "" }, "has no address yet"],
  ["sql", { nic: {} }, "is one of its node"],
])("makes no connection to %s with %j", async (port, changes, why) => {
  const { order, accepted } = await startAgent(changes);
  expect((await order({ t: "forward", port })).first).toMatchObject({ t: "fault", message: expect.stringContaining(why) });
  expect(accepted).toEqual([]);
});

it("says when nothing listens", async () => {
  const { order, server } = await startAgent();
  server.close();
  const { first } = await order({ t: "forward", port: "sql" });
  expect(first).toMatchObject({ message: expect.stringContaining("nothing listens on its port sql") });
});

it("takes 200 connections, and still serves other streams", async () => {
  const { order, connect } = await startAgent();
  for (let open = 0; open < 200; open++) await connect();
  expect((await order({ t: "forward", port: "sql" })).first).toMatchObject({ reason: "too_many" });
  expect((await order({ t: "logs", follow: false })).first).toMatchObject({ reason: "not_found" });
}, 60_000);
