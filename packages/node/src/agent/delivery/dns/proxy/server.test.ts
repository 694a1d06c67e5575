/** Servers on loopback stand for the agent and for the node's resolver. */
import { describe, expect, it, onTestFinished } from "vitest";
import { listen, type Answer } from "../listener.ts";
import { addressAnswer, rcodeOf, readQuery, type Query, type Transport } from "../respond.ts";
import { classes, nameBytes, rcodes, types, words } from "../wire.ts";
import { proxyTokenOf, splitClient } from "./client-trailer.ts";
import { DnsProxy } from "./server.ts";

const token = proxyTokenOf("key");
const web = "10.112.1.10";
const sealed = "10.112.1.11";
const outside = "192.0.2.7";
const clients = {
  [web]: { tenant: null, hasInternet: true, hosts: { db: "240.0.0.1" } },
  [sealed]: { tenant: "acme", hasInternet: false, hosts: { cache: "240.0.0.2" } },
};

const answerWithAddress = (query: Buffer, host: string): Buffer => addressAnswer(readQuery(query, "udp") as Query, host);

async function startProxy(transport: Transport, ofAgent: Answer) {
  const agent = await listen("127.0.0.1", 0, ofAgent);
  const upstream = await listen("127.0.0.1", 0, (query) => answerWithAddress(query, outside));
  for (const server of [agent, upstream]) onTestFinished(() => server.close());
  const { answer } = new DnsProxy(() => ({ agent, upstreams: [upstream], token, clients }));
  /** Resolves with the address, or with the error's code. */
  async function ask(source: string, name: string): Promise<string | number> {
    const query = Buffer.concat([words(7, 0, 1, 0, 0, 0), nameBytes(name), words(types.A, classes.IN)]);
    const reply = await answer(query, transport, source);
    return reply === null ? "silent" : rcodeOf(reply) || reply.subarray(-4).join(".");
  }
  return { agent, ask, answer };
}

describe.each(["udp", "tcp"] as const)("the DNS proxy over %s", (transport) => {
  it("tells the agent who asks, and answers no stranger and no fragment", async () => {
    const { ask, answer } = await startProxy(transport, (message) => {
      const passed = splitClient(message, token);
      return passed === undefined ? null : answerWithAddress(passed.query, passed.client);
    });
    expect(await ask(web, "db.service.aether")).toBe(web);
    expect(await ask("10.112.1.99", "db")).toBe("silent");
    expect(answer(Buffer.alloc(2), transport, web)).toBe(null);
  });

  it.each(["dead", "hung"])("gives each client its own names while the agent is %s", async (state) => {
    const { agent, ask } = await startProxy(transport, () => new Promise(() => undefined));
    if (state === "dead") agent.close();
    const askAll = (source: string) => Promise.all(["DB", "cache", "constructor"].map((name) => ask(source, name)));
    expect(await Promise.all([askAll(web), askAll(sealed)])).toEqual([
      ["240.0.0.1", outside, outside],
      [rcodes.NXDOMAIN, "240.0.0.2", rcodes.NXDOMAIN],
    ]);
  });

  it("sends no name of the cluster's zone to the node's resolver", async () => {
    const { agent, ask } = await startProxy(transport, () => null);
    agent.close();
    expect(await ask(web, "db.service.aether")).toBe(rcodes.SERVFAIL);
  });
});
