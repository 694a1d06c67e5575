import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { keepAlive } from "./hop.ts";
import { StreamEnd, windowBytes } from "./stream-end.ts";

async function pair(): Promise<[WebSocket, WebSocket]> {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  await once(server, "listening");
  const near = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const [[far]] = await Promise.all([once(server, "connection"), once(near, "open")]);
  onTestFinished(() => {
    for (const ws of [near, ...server.clients]) ws.terminate();
    server.close();
  });
  return [near, far as WebSocket];
}

it("a channel that nobody reads holds back its sender, and nothing else", async () => {
  const [near, far] = await pair();
  const sender = new StreamEnd(near);
  const receiver = new StreamEnd(far);
  const stalled = receiver.receive(1);
  const other = receiver.receive(2);
  let taken = 0;
  function* source() {
    for (; taken < 5_000_000; taken += 100_000) yield Buffer.alloc(100_000);
  }
  void sender.transmit(1, source());
  await sleep(100);
  await sender.transmit(2, [Buffer.from("a"), Buffer.alloc(0), Buffer.from("b")]);
  expect(String(await buffer(other))).toBe("ab");
  expect(taken).toBeLessThan(2 * windowBytes);
  expect((await buffer(stalled)).length).toBe(5_000_000);
});

it("many small messages get few credits, and the largest one still fits behind them", async () => {
  const [near, far] = await pair();
  let credits = 0;
  near.on("message", () => credits++);
  const received = buffer(new StreamEnd(far).receive(1));
  const small = Array.from({ length: 1_000 }, () => Buffer.alloc(1_000));
  await new StreamEnd(near).transmit(1, [...small, Buffer.alloc(windowBytes)]);
  expect((await received).length).toBe(1_000_000 + windowBytes);
  expect(credits).toBeLessThan(15);
});

it("closes on a sender that ignores the window, which is no end of input", async () => {
  const [near, far] = await pair();
  const receiver = new StreamEnd(far);
  const input = receiver.receive(0);
  for (let n = 0; n < 20; n++) near.send(Buffer.alloc(60_000));
  await receiver.closed;
  expect(input.writableEnded).toBe(false);
});

it("keeps an idle peer, and drops a silent one after 40 s", async () => {
  const [near, far] = await pair();
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  keepAlive(near);
  for (let n = 0; n < 6; n++) {
    vi.advanceTimersByTime(10_000);
    await once(near, "pong");
  }
  far.pause();
  vi.advanceTimersByTime(40_000);
  expect(near.readyState).not.toBe(WebSocket.OPEN);
});
