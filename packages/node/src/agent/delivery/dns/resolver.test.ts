/** The resolver on real sockets, asked by dig and by c-ares. */
import { createSocket, type Socket } from "node:dgram";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { connect } from "node:net";
import type { HostPort } from "@aether/core/internal/kernel/address";
import { endpointOf, type EndpointRow } from "@aether/core/internal/delivery/discovery/endpoint";
import * as fc from "fast-check";
import { afterAll, describe, expect, it } from "vitest";
import { dig, digShort, hasDig } from "../../../delivery/dns/testing/servers.ts";
import { Forwarder } from "./forwarder.ts";
import { listen } from "./listener.ts";
import { answerProbe } from "./probe.ts";
import {
  nameserversIn,
  nameserversOf,
  rewriteNsswitch,
  parseUpstreams,
  renderResolvConf,
  serversBeyondLoopback,
} from "./resolv-conf.ts";
import { respond } from "./respond.ts";
import { framed, readMessages, nameBytes, parseMessage, types, words } from "./wire.ts";
import { Zone } from "./zone.ts";

const ports = [
  { name: "sql", protocol: "tcp", port: 5432 },
  { name: "stats", protocol: "udp", port: 8125 },
] as const;
const at = (instance: string, host: string, more: Partial<EndpointRow> = {}) =>
  endpointOf(`${instance}.00000000`, { node: "a1", pool: "default", host, ports, ...more });
const endpoints = [
  at("db.0", "10.0.0.1"),
  at("db.1", "10.0.0.1"),
  at("db.2", "fd00::1:2"),
  at("till.0", "10.0.0.7", { tenant: "shop", pool: "Edge.West" }),
  ...Array.from({ length: 1_000 }, (_, n) => at(`web.${n}`, `10.1.${n >> 8}.${n & 255}`, { pool: "web" })),
];
const zone = new Zone(Map.groupBy(endpoints, ({ service }) => service));
const query = (name: string, id = 7): Buffer =>
  Buffer.concat([words(id, 0x1_00, 1, 0, 0, 0), nameBytes(name), words(types.A, 1)]);

const closers: (() => void)[] = [];
afterAll(() => closers.forEach((close) => close()));

async function resolver(tenant: string | null = null, upstreams: readonly HostPort[] = []) {
  const forwarder = new Forwarder(() => upstreams, { nextMs: 100, allMs: upstreams.length > 1 ? 8_000 : 300 });
  const listener = await listen("127.0.0.1", 0, {
    zone: () => zone,
    forwarder,
    tenantAt: () => (tenant === "stranger" ? undefined : tenant),
  });
  closers.push(() => listener.close());
  return { ...listener, server: `127.0.0.1:${listener.port}` };
}

async function upstream(answers: (asked: Buffer) => readonly Buffer[]): Promise<HostPort & { asked: number }> {
  const socket: Socket = createSocket("udp4").bind(0, "127.0.0.1");
  await once(socket, "listening");
  closers.push(() => socket.close());
  const server = { host: "127.0.0.1", port: socket.address().port, asked: 0 };
  socket.on("message", (bytes, from) => {
    server.asked += 1;
    for (const answer of answers(bytes)) socket.send(answer, from.port, from.address);
  });
  return server;
}
const withCode = (asked: Buffer, rcode: number): Buffer =>
  Buffer.concat([asked.subarray(0, 2), words(0x81_80 | rcode), asked.subarray(4)]);
const statusOf = async (server: string, ...asked: readonly string[]) =>
  /status: (\w+)[^]*?ANSWER: (\d+), AUTHORITY: (\d+)/
    .exec(await dig(server, ...asked))
    ?.slice(1)
    .join(" ");

describe.skipIf(!hasDig)("the resolver", () => {
  it("answers by service, instance, pool and port", async () => {
    const { server } = await resolver();
    expect(await digShort(server, "db.service.aether", "A", "db.service.aether", "AAAA")).toEqual(["10.0.0.1", "fd00::1:2"]);
    expect(await digShort(server, "web.7.instance.aether", "edge.west.pool.aether", "db.default.pool.aether")).toEqual([
      "10.0.0.1",
      "10.0.0.7",
      "10.1.0.7",
    ]);
    expect(await digShort(server, "db.service.aether", "SRV")).toEqual([0, 1, 2].map((n) => `1 1 5432 db.${n}.instance.aether.`));
    expect(await dig(server, "_stats._udp.till.service.aether", "SRV")).toMatch(
      /SRV\s+1 1 8125 till.0.instance.aether.[^]*till.0.instance.aether.\s+1\s+IN\s+A\s+10.0.0.7/,
    );
  });

  it("keeps the case of the question, and takes turns", async () => {
    const { server } = await resolver();
    expect(await dig(server, "+noall", "+answer", "dB.SeRvIcE.AeThEr")).toMatch(/^dB.SeRvIcE.AeThEr.\s+1\s/);
    const client = new Resolver();
    client.setServers([server]);
    const first = async () => (await client.resolveSrv("db.service.aether"))[0]?.name;
    expect(new Set([await first(), await first(), await first()]).size).toBe(3);
  });

  it.each([
    [null, "nothing.service.aether A", "NXDOMAIN 0 1"],
    [null, "till.service.aether AAAA", "NOERROR 0 1"],
    [null, "service.aether A", "NOERROR 0 1"],
    [null, "west.pool.aether A", "NOERROR 0 1"],
    [null, "1.instance.aether A", "NOERROR 0 1"],
    [null, "db.web.pool.aether A", "NXDOMAIN 0 1"],
    [null, "_tcp.db.service.aether SRV", "NOERROR 0 1"],
    [null, "_sql._udp.db.service.aether SRV", "NXDOMAIN 0 1"],
    [null, String.raw`db\.service.aether A`, "NXDOMAIN 0 1"],
    [null, "aether SOA", "NOERROR 1 0"],
    [null, "+edns=1 +noednsneg db.service.aether", "BADVERS 0 0"],
    [null, "+opcode=5 db.service.aether", "NOTIMP 0 0"],
    [null, "example.test A", "REFUSED 0 0"],
    ["shop", "till.service.aether A", "NOERROR 1 0"],
    ["shop", "db.service.aether A", "NXDOMAIN 0 1"],
    ["shop", "1.instance.aether A", "NXDOMAIN 0 1"],
    ["other", "edge.west.pool.aether A", "NXDOMAIN 0 1"],
  ])("answers tenant %s, who asks %s, with %s", async (tenant, asked, status) => {
    expect(await statusOf((await resolver(tenant)).server, ...asked.split(" "))).toBe(status);
  });

  it("truncates over UDP, and says all over TCP", async () => {
    const { server } = await resolver();
    expect(await dig(server, "+noedns", "+ignore", "web.service.aether")).toMatch(/flags: qr aa tc[^]*rcvd: 500$/);
    expect(await dig(server, "+bufsize=4096", "+ignore", "web.service.aether")).toMatch(/flags: qr aa tc[^]*rcvd: 1231$/);
    expect(await digShort(server, "web.service.aether", "SRV")).toHaveLength(1_000);
  });

  it("passes over upstreams that fail or are silent, ignores wrong answers, and remembers the good one", async () => {
    const failing = await upstream((asked) => [withCode(asked, 2)]);
    const silent = await upstream(() => []);
    const good = await upstream((asked) => [
      withCode(query("other.test", asked.readUInt16BE(0)), 0),
      withCode(query("example.test", asked.readUInt16BE(0) ^ 1), 0),
      withCode(asked, 3),
    ]);
    const { server } = await resolver(null, [failing, silent, good]);
    for (const _ of [1, 2]) expect(await statusOf(server, "example.test")).toBe("NXDOMAIN 0 0");
    expect([good.asked, silent.asked]).toEqual([2, 1]);
    expect(await statusOf((await resolver(null, [silent])).server, "example.test")).toBe("SERVFAIL 0 0");
  });
});

it("answers queries that share a TCP segment, and gives a stranger nothing", async () => {
  const idsFrom = async ({ host, port }: HostPort) => {
    const socket = connect(port, host).end(Buffer.concat([1, 2].map((id) => framed(query("db.service.aether", id)))));
    const ids = [];
    for await (const bytes of readMessages(socket)) ids.push(parseMessage(bytes)?.id);
    return ids;
  };
  expect(await idsFrom(await resolver())).toEqual([1, 2]);
  expect(await idsFrom(await resolver("stranger"))).toEqual([]);
});

it("never throws on damaged queries, and its answers parse and fit", async () => {
  const edits = fc.array(fc.tuple(fc.nat(35), fc.oneof(fc.nat(255), fc.constantFrom(0, 1, 12, 0xc0))), { maxLength: 4 });
  const property = fc.property(edits, fc.nat(60), (changes, length) => {
    const bytes = query("web.service.aether");
    for (const [offset, value] of changes) bytes[offset] = value;
    const answer = respond(bytes.subarray(0, length), "udp", () => zone, null);
    return !Buffer.isBuffer(answer) || (answer.length <= 512 && parseMessage(answer) !== null);
  });
  await fc.assert(property, { seed: 16, numRuns: 5_000 });
});

it("a witness tells an open port from a closed one, and looks up no name", async () => {
  const open = await resolver();
  const closed = await resolver();
  closed.close();
  expect(await answerProbe({ targets: [open, closed, { host: "a-name", port: 1 }] })).toEqual({ reached: [true, false, null] });
});

it("a workload's files put the agent first, and keep the rest of the node's", () => {
  const node =
    "# made by DHCP\r\nnameserver\t10.0.0.2\r\n;nameserver 10.9.9.9\nnameserver fe80::1%eth0\nsearch lan\r\noptions rotate\noptions ndots:2 rotate\n";
  const servers = nameserversOf("127.1.2.3", [{ host: "10.0.0.9", port: 5353 }, ...nameserversIn(node)]);
  expect(renderResolvConf(node, servers)).toBe(
    "nameserver 127.1.2.3\nnameserver 10.0.0.2\nnameserver fe80::1%eth0\nsearch lan\noptions ndots:2\n",
  );
  expect(rewriteNsswitch("hosts: files resolve [!UNAVAIL=return] myhostname\n")).toBe("hosts: files dns myhostname\n");
  expect(rewriteNsswitch("hosts: files dns # not resolve\n")).toBeNull();
  expect(
    ["None", "::1, [::1]:54", "example.org", "10.0.0.1:0", "10.0.0.1,"].map((text) =>
      parseUpstreams(text)?.map(({ port }) => port),
    ),
  ).toEqual([[], [53, 54], undefined, undefined, undefined]);
});

it("forwards over TCP what came over TCP", async () => {
  const far = await resolver();
  const closed = await resolver();
  closed.close();
  const bytes = query("web.service.aether", 9);
  const asked = { bytes, question: parseMessage(bytes)!.questions[0]!, hasEdns: false, bytesMax: 65_535 };
  const answer = parseMessage(await new Forwarder(() => [closed, far]).forward({ ...asked, transport: "tcp" }, null));
  expect([answer?.id, answer?.answers.length]).toEqual([9, 1_000]);
});

it("a container falls back on the servers behind a stub on the node's loopback", () => {
  const stub = nameserversIn("nameserver 127.0.0.53");
  const behind = "nameserver 10.0.0.2\nnameserver ::1";
  expect(serversBeyondLoopback(stub, () => behind)).toEqual([{ host: "10.0.0.2", port: 53 }]);
  expect(serversBeyondLoopback(nameserversIn("nameserver 10.0.0.3"), () => behind)).toEqual([{ host: "10.0.0.3", port: 53 }]);
  expect([serversBeyondLoopback([], () => behind), serversBeyondLoopback(stub, () => "")]).toEqual([[], []]);
});

it("takes turns also for a client that asks for something else in between, and answers each under its own id", () => {
  const pair = new Zone(
    new Map([
      ["db", [at("db.0", "10.0.0.1"), at("db.1", "10.0.0.2")]],
      ["web", [at("web.0", "10.0.0.3")]],
    ]),
  );
  const ask = (name: string, id: number, tenant: string | null = null) =>
    respond(query(name, id), "udp", () => pair, tenant) as Buffer;
  const answers = [1, 2].map((id) => [ask("db.service.aether", id), ask("web.service.aether", id)][0]!);
  expect(answers.map((answer) => answer.readUInt16BE(0))).toEqual([1, 2]);
  expect(new Set(answers.map((answer) => answer.at(-1)))).toEqual(new Set([1, 2]));
  expect(parseMessage(ask("db.service.aether", 3, "shop"))?.answers).toEqual([]);
});
