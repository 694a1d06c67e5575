/** The limits of open streams, at a member and at an agent. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { firstFrame } from "../../agent/workloads/streams/hop.ts";
import { AgentStreams } from "../../agent/workloads/streams/serve.ts";
import { accessHandlers } from "./handlers.ts";
import { isRefusal } from "../../cluster/server/handler.ts";

/** Gives a function that opens a websocket there. No stream times out, however slow the machine is. */
async function listen(upgrade: (req: IncomingMessage, socket: Duplex, head: Buffer) => void): Promise<() => Promise<WebSocket>> {
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  const server = createServer().on("upgrade", upgrade).listen(0, "127.0.0.1");
  await once(server, "listening");
  const dialled: WebSocket[] = [];
  onTestFinished(() => {
    vi.useRealTimers();
    for (const ws of dialled) ws.terminate();
    server.close();
  });
  return async () => {
    const ws = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
    await once(ws, "open");
    dialled.push(ws);
    return ws;
  };
}

it("a member takes 512 streams, and another when one has closed", async () => {
  const [logs] = accessHandlers();
  const withoutGrants = { grantKeyOf: () => undefined };
  const served: Promise<unknown>[] = [];
  const dial = await listen((req, socket, head) => {
    const outcome = Promise.resolve(logs?.serve(withoutGrants as never, { call: {}, req, socket, head } as never));
    served.push(outcome.then((no) => isRefusal(no) && no.reason === "too_many" && socket.end("HTTP/1.1 429 Full\r\n\r\n")));
  });
  const first = await dial();
  for (let open = 1; open < 512; open++) await dial();
  await expect(dial()).rejects.toThrow("429");
  first.close();
  await served[0];
  await dial();
}, 60_000);

it("an agent takes 128 streams, and another when one has closed", async () => {
  const member = new WebSocketServer({ noServer: true });
  const far: WebSocket[] = [];
  const dial = await listen((req, socket, head) => member.handleUpgrade(req, socket, head, (ws) => far.push(ws)));
  const streams = new AgentStreams({
    logFile: () => undefined,
    copyVolume: async () => undefined,
    exec: () => Promise.reject(new Error("unused")),
  });
  const near: WebSocket[] = [];
  for (let n = 0; n < 129; n++) await streams.answer({ ticket: "t" }, async () => (near[n] = await dial()));
  for (const reason of ["too_many", "not_found"]) {
    const ours = far.pop() as WebSocket;
    const theirs = near.pop() as WebSocket;
    ours.send(JSON.stringify({ t: "logs", placement: "web.0.1", follow: false }));
    const [frame] = await Promise.all([firstFrame(ours, 1), once(theirs, "close")]);
    expect(frame).toMatchObject({ t: "fault", reason });
  }
}, 60_000);
