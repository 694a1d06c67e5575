/** The relay on loopback. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { Agent, createServer as createHttpServer, request, type IncomingMessage } from "node:http";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { buffer, text } from "node:stream/consumers";
import type { HostPort } from "@aether/core/internal/kernel/address";
import * as fc from "fast-check";
import { describe, expect, it, onTestFinished } from "vitest";
import { freePort } from "../../../../testing/cluster-harness.ts";
import type { Forward, Side } from "../table.ts";
import { HttpExchanges } from "./http-exchanges.ts";
import { Relay } from "./relay.ts";

const host = "127.0.0.1";

async function listening(server: Server): Promise<HostPort & { readonly open: Set<Socket> }> {
  const open = new Set<Socket>();
  server.on("connection", (socket) => open.add(socket.on("close", () => open.delete(socket))));
  await once(server.listen(0, host), "listening");
  onTestFinished(() => {
    server.close();
    for (const socket of open) socket.destroy();
  });
  return { host, port: (server.address() as AddressInfo).port, open };
}
const named = (name: string, before: () => unknown = () => undefined) =>
  listening(
    createHttpServer((asked, answer) =>
      asked.resume().on("end", () => void Promise.resolve(before()).then(() => answer.end(name))),
    ),
  );
const side = (weight: number, ...all: readonly HostPort[]): Side => ({
  workload: `api-${weight}`,
  weight,
  instances: all.map(({ port }) => ({ host, port })),
});

async function openRelay(protocol: Forward["protocol"], ...first: readonly Side[]) {
  const relay = new Relay();
  const port = await freePort();
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const set = (...sides: readonly Side[]) =>
    relay.apply([{ service: "api", host, port, relayPort: port, protocol, isDirect: false, subnets: [], sides }]);
  onTestFinished(() => relay.apply([]).then(() => agent.destroy()));
  expect(await set(...first)).toEqual([]);
  const sockets = new Set<unknown>();
  const post = async (): Promise<string> => {
    const [answer] = (await once(request({ host, port, agent, method: "POST" }).end("a"), "response")) as [IncomingMessage];
    sockets.add(answer.socket);
    return text(answer);
  };
  return { port, set, post, sockets, counters: relay.counters };
}

describe("a kept-alive connection", () => {
  it("gets its answer from an instance that leaves, lets go of it, and goes on with another", async () => {
    const arrived = Promise.withResolvers<void>();
    const held = Promise.withResolvers<void>();
    const old = await named("old", () => [arrived.resolve(), held.promise][1]);
    const { set, post, sockets } = await openRelay("http", side(1, old));
    const answer = post();
    await arrived.promise;
    await set(side(1, await named("new")));
    held.resolve();
    expect(await answer).toBe("old");
    await expect.poll(() => old.open.size).toBe(0);
    expect([await post(), sockets.size]).toEqual(["new", 1]);
  });

  it("has its requests divided by the shares", async () => {
    const { post, sockets } = await openRelay("http", side(8_000, await named("stable")), side(2_000, await named("candidate")));
    let candidates = 0;
    for (let count = 0; count < 300; count++) if ((await post()) === "candidate") candidates++;
    expect([candidates > 20 && candidates < 110, sockets.size]).toEqual([true, 1]);
  });
});

describe.each(["tcp", "http"] as const)("a connection to a port of %s that speaks no HTTP", (protocol) => {
  it("passes over an instance that refuses it, hears the greeting, stays with its instance, and carries all to a half-close", async () => {
    const echo = await listening(createServer({ allowHalfOpen: true }, (socket) => socket.write("hello") && socket.pipe(socket)));
    const { port, set } = await openRelay(protocol, side(9_999, { host, port: await freePort() }), side(1, echo));
    const client = connect({ host, port });
    await once(client, "readable");
    await set(side(1, await named("another")));
    const bytes = Buffer.alloc(8 * 2 ** 20, "bytes\r\n");
    expect((await buffer(client.end(bytes))).equals(Buffer.concat([Buffer.from("hello"), bytes]))).toBe(true);
  });
});

it("counts a release's answers, also of HTTP/1.0, and the requests that it or their client gives up", async () => {
  const arrived = Promise.withResolvers<void>();
  const instance = createHttpServer(({ url = "", socket }, answer) => {
    if (url === "/drop") socket.destroy();
    else if (url === "/hang") arrived.resolve();
    else answer.writeHead(Number(url.slice(1))).end();
  });
  const { port, set, counters } = await openRelay("http", side(1, await listening(instance)));
  const send = (...requests: readonly string[]): Socket => {
    const client = connect({ host, port }).on("error", () => undefined);
    client.write(requests.map((line) => `GET ${line}\r\nHost: a\r\n\r\n`).join(""));
    return client.resume();
  };
  await once(send("/500 HTTP/1.0"), "close");
  await once(send("/200 HTTP/1.1", "/404 HTTP/1.1", "/503 HTTP/1.1\r\nConnection: close"), "close");
  await new Promise((closed) => send("/drop HTTP/1.1").on("close", closed));
  const hanging = send("/hang HTTP/1.1");
  await arrived.promise;
  hanging.destroy();
  await set();
  await expect
    .poll(() => counters.readings())
    .toMatchObject([{ routing: "api", side: "api-1", requests: 5, errors: 3, unanswered: 2 }]);
  expect(counters.readings()[0]?.latency.reduce((sum, count) => sum + count)).toBe(4);
});

it("a connection waits for an instance that is about to be listed", async () => {
  const { set, post } = await openRelay("http");
  const answer = post();
  await set(side(1, await named("late")));
  expect(await answer).toBe("late");
});

it("datagrams follow the service", async () => {
  const openSocket = (name: string) => {
    const socket = createSocket("udp4").bind(0, host);
    onTestFinished(() => void socket.close());
    return socket.on("message", (_bytes, from) => name && socket.send(name, from.port, from.address));
  };
  const client = openSocket("");
  const servers = ["old", "new"].map(openSocket);
  const { port, set } = await openRelay("udp");
  const answers = [];
  for (const server of servers) {
    await set(side(1, { host, port: server.address().port }));
    client.send("a", port, host);
    answers.push(String((await once(client, "message"))[0]));
  }
  expect(answers).toEqual(["old", "new"]);
});

describe("HTTP exchanges, however their bytes are divided", () => {
  const get = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
  const ok = "HTTP/1.1 200 OK\r\n";
  const chunks = "Transfer-Encoding: chunked\r\n\r\n5;a=b\r\n0\r\n\r\n\r\n0\r\nDigest: a\r\n\r\n";
  /** For each piece, whether the connection was idle after it. */
  function idleAfter(asked: string, answer: string, sizes: readonly number[]): readonly boolean[] {
    const exchanges = new HttpExchanges();
    const seen = new Array<boolean>();
    for (const [way, whole] of [
      ["sent", asked],
      ["received", answer],
    ] as const)
      for (let rest = Buffer.from(whole); rest.length > 0; seen.push(exchanges.isIdle)) {
        const size = sizes[seen.length % sizes.length];
        exchanges[way](rest.subarray(0, size));
        rest = rest.subarray(size);
      }
    return seen;
  }
  const sizes = fc.array(fc.integer({ min: 1, max: 90 }), { minLength: 1 });

  it.each([
    [get, `${ok}Content-Length: 4\r\n\r\n\r\n\r\n`],
    [`PUT / HTTP/1.1\r\n${chunks}`, `HTTP/1.1 100 Continue\r\n\r\n${ok}${chunks}`],
    ["HEAD / HTTP/1.1\r\n\r\n", `${ok}content-length: 9\r\n\r\n`],
    [get + get, `HTTP/1.1 304 Not Modified\r\nContent-Length: 9\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n`],
  ])("end with the last byte of %j and %j", async (asked, answer) => {
    await fc.assert(
      fc.property(sizes, (some) => ((seen) => seen.indexOf(true) === seen.length - 1)(idleAfter(asked, answer, some))),
    );
  });

  it.each([
    [get, `${ok}\r\nuntil the end`],
    [get, `${ok}Connection: close\r\nContent-Length: 0\r\n\r\n`],
    [get, "HTTP/1.1 101 Switching Protocols\r\n\r\n"],
    ["GET / HTTP/1.0\r\n\r\n", `${ok}Content-Length: 0\r\n\r\n`],
    ["PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", `${ok}Content-Length: 0\r\n\r\n`],
    ["*1\r\n$4\r\nPING\r\n", "+PONG\r\n"],
  ])("never end for %j and %j", async (asked, answer) => {
    await fc.assert(fc.property(sizes, (some) => !idleAfter(asked, answer, some).includes(true)));
  });
});
