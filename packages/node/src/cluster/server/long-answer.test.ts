import { once } from "node:events";
import { createServer, get, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { BrokenAnswer, readText } from "../client/answer-body.ts";
import type { LongAnswer } from "./lists.ts";
import { sendLongAnswer } from "./long-answer.ts";

async function ask(answer: Omit<LongAnswer, "head" | "name">, patienceMs?: number): Promise<IncomingMessage> {
  const whole = { head: { index: 7 }, name: "items", ...answer };
  const server = createServer((_req, res) => void sendLongAnswer(res, whole, patienceMs).catch(() => undefined));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const [message] = await once(
    get({ host: "127.0.0.1", port: (server.address() as AddressInfo).port, agent: false }),
    "response",
  );
  return message as IncomingMessage;
}

it("is one JSON object, with an item a line", async () => {
  expect(await readText(await ask({ batches: [] }))).toBe('{"index":7,"items":[\n]}\n');
  expect(await readText(await ask({ batches: [["a\n"], [], [2]], next: () => "b" }))).toBe(
    '{"index":7,"items":[\n"a\\n",\n2\n],"next":"b"}\n',
  );
});

it("lets others run between items that take long to make", async () => {
  const order: string[] = [];
  function* slow(): Generator<number> {
    for (let item = 0; item < 3; item++) {
      setImmediate(() => order.push("other"));
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
      yield order.push("item");
    }
  }
  await readText(await ask({ batches: [slow()] }));
  expect(order).toEqual(["item", "other", "item", "other", "item", "other"]);
});

it("makes no more than the sockets hold for a reader that stops, and gives it up in the end", async () => {
  let made = 0;
  let closed = false;
  function* large(): Generator<string> {
    while (made++ < 2_000) yield "x".repeat(100_000);
  }
  const message = await ask({ batches: [large()], close: () => void (closed = true) }, 300);
  await expect.poll(() => closed, { timeout: 20_000 }).toBe(true);
  expect(made).toBeLessThan(500);
  expect(await readText(message)).toBeInstanceOf(BrokenAnswer);
});

function* failing(): Generator<string> {
  yield "x".repeat(1_000_000);
  throw new Error("compacted");
}

it("does not look whole when it could not be finished", async () => {
  expect(await readText(await ask({ batches: [failing()] }))).toBeInstanceOf(BrokenAnswer);
});
