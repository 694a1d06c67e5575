/** Requests that few clients send, and moments that few meet. HAProxy is the reference for the built-in proxy. */
import { once } from "node:events";
import { createServer } from "node:http";
import { connect, createServer as createTcpServer } from "node:net";
import { text } from "node:stream/consumers";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { proxyKinds } from "@aether/core/internal/delivery/ingress/settings";
import { haproxyObstacle } from "./haproxy/haproxy.ts";
import { freePort, routingOf, sideOf } from "./testing/instance.ts";
import { Rig } from "./testing/rig.ts";
import { Stage } from "./testing/stage.ts";

const noHaproxy = await haproxyObstacle();
const head = (start: string, ...headers: string[]): string => [`${start} HTTP/1.1`, ...headers, "", ""].join("\r\n");

describe.each(proxyKinds.filter((proxy) => proxy !== "haproxy" || noHaproxy === null))("%s", (proxy) => {
  const s = new Stage();
  beforeAll(async () => {
    s.rig = new Rig({ address: "127.0.0.1", httpPort: await freePort(), httpsPort: await freePort(), proxy });
  });
  afterEach(() => s.clear());
  afterAll(() => s.rig.end());

  function send(bytes: string) {
    const client = connect(s.rig.settings.httpPort, "127.0.0.1").on("error", () => undefined);
    client.write(bytes);
    return client;
  }
  const statusOf = async (bytes: string): Promise<string> => {
    const client = send(bytes);
    return String((await once(client, "data").finally(() => client.destroy()))[0]).slice(9, 12);
  };

  it("answers pipelined requests in order, and drains an instance whose client has left with some unanswered", async () => {
    const a = await s.start("a");
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, a)]));
    const answers = await text(send(head("GET /slow", "Host: x") + head("GET /fail", "Host: x", "Connection: close")));
    expect(answers.match(/HTTP\/1.1 \d+/g)).toEqual(["HTTP/1.1 200", "HTTP/1.1 500"]);
    const client = send(head("GET /hold", "Host: x") + head("GET /", "Host: x").repeat(3));
    await expect.poll(() => a.held.length).toBe(1);
    client.resetAndDestroy();
    a.held[0]?.end();
    await s.rig.route("shop", routingOf([]));
    await expect.poll(() => s.rig.reportOf("shop")?.draining, { timeout: 8_000 }).toEqual([]);
  });

  it("passes the body of a request that offers HTTP/2, as curl --http2 and Java send it", { timeout: 10_000 }, async () => {
    const port = await freePort();
    const server = createServer((request, response) => request.pipe(response)).listen(port, "127.0.0.1");
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, { id: "a", host: "127.0.0.1", port })]));
    const headers = { connection: "Upgrade, HTTP2-Settings", upgrade: "h2c", "http2-settings": "AAMAAABk" };
    const got = await s.get("/", { method: "POST", headers }, "order").finally(() => server.close());
    expect(got).toMatchObject({ status: 200, body: "order" });
  });

  it("refuses a request that names two hosts", async () => {
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, await s.start("a"))]));
    const heads = [head("GET /", "Host: x", "Host: y"), head("GET http://y/", "Host: x"), head("GET http://x/", "Host: x")];
    expect(await Promise.all(heads.map(statusOf))).toEqual(["400", "400", "200"]);
  });

  it("passes a rare method or says that it cannot, and refuses a URL that is not ASCII", async () => {
    const port = await freePort();
    const server = createTcpServer((socket) => socket.once("data", () => socket.end("HTTP/1.1 204 No Content\r\n\r\n")));
    onTestFinished(() => void server.close());
    await once(server.listen(port, "127.0.0.1"), "listening");
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, { id: "a", host: "127.0.0.1", port })]));
    const ask = (start: string) => text(send(head(start, "Host: x", "Connection: close")));
    for (const method of ["BAN", "VERSION-CONTROL"])
      expect(await ask(`${method} /`)).toMatch(proxy === "haproxy" ? / 204 / : new RegExp(` 501 .*the method ${method};`, "s"));
    expect(await ask("GET /?q=ü")).toMatch(proxy === "haproxy" ? / 400 / : / 400 .*not ASCII; percent-encode it/s);
    expect(await ask("\u0016\u0003 /")).toMatch(proxy === "haproxy" ? / 400 / : / 400 .*malformed/s);
  });

  it("loses no request of busy connections when TCP ports come and go", async () => {
    const a = await s.start("a");
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, a)]));
    const lost = await s.underLoad(async () => {
      for (let at = 0; at < 3; at++) await s.rig.route("db", routingOf([], { routes: [{ port: await freePort() }] }));
    });
    expect([lost, (await s.get("/", { headers: { connection: "keep-alive" } })).headers.connection === "close"]).toEqual([
      [],
      false,
    ]);
  });
});
