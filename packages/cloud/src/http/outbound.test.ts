import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import { makeHttpTransport } from "./http-transport.ts";
import { exchange } from "./outbound.ts";

const limits = { withinMs: 50_000, bytesMax: 1_000 };

/** Resolves with HOST:PORT. */
async function serve(answer: (request: IncomingMessage, response: ServerResponse) => unknown): Promise<string> {
  const server = createServer((request, response) => void answer(request, response)).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe("the outbound client", () => {
  it("sends the login of an address, unless the request has its own", async () => {
    const host = await serve((request, response) => response.end(request.headers.authorization));
    const sent = async (headers = {}) => String((await exchange(`http://joe:p%40ss@${host}/`, { ...limits, headers })).body);
    expect(await sent()).toBe(`Basic ${btoa("joe:p@ss")}`);
    expect(await sent({ Authorization: "Bearer own" })).toBe("Bearer own");
  });

  it.each([
    ["is no HTTP", "SSH-2.0-OpenSSH\r\n"],
    ["is cut off", "HTTP/1.1 200 OK\r\nconnection: close\r\ntransfer-encoding: chunked\r\n\r\n2\r\nab\r\n"],
  ])("takes an answer that %s for a fault of the network, and not for a bug", async (_title, answer) => {
    const url = new URL(`http://${await serve((request) => request.socket.end(answer))}/`);
    const transport = makeHttpTransport();
    onTestFinished(() => transport.close());
    const outcome = await transport.send({ method: "POST", url, headers: {}, body: null }, new AbortController().signal);
    expect(outcome).toMatchObject({ kind: "unanswered", maybeApplied: true, code: "ERR_BAD_ANSWER" });
  });

  it("fails after a silence, before the answer and within it", async () => {
    const host = await serve((request, response) => request.url === "/begun" && response.write("so far"));
    const ask = (path: string) =>
      exchange(`http://${host}${path}`, { ...limits, silenceMs: 2_000 }).catch((error: unknown) => error);
    const fault = { code: "ETIMEDOUT", message: "it was silent for 2000 ms" };
    expect(await Promise.all([ask("/mute"), ask("/begun")])).toMatchObject([fault, fault]);
  });

  it("does not take a slow upload for a silence", async () => {
    const body = Buffer.alloc(64 * 2 ** 20);
    const host = await serve(async (request, response) => {
      let bytes = 0;
      for await (const { length } of request as AsyncIterable<Buffer>) {
        bytes += length;
        // Five seconds in all.
        if (bytes % 2 ** 20 < length) await sleep(80);
      }
      response.end(String(bytes));
    });
    const answer = await exchange(`http://${host}/`, { ...limits, method: "PUT", body, silenceMs: 3_000 });
    expect(Number(answer.body)).toBe(body.length);
  });
});
