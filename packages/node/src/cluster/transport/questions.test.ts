import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { WebSocket } from "ws";
import { overConnection } from "../member/over-connection.ts";
import type { PeerHttp } from "../member/peer-http.ts";
import { levelFeature, questionsFeature } from "./handshake.ts";
import { isOpen, makeLab, until, type LabMember, type LabStart } from "./testing/transport-lab.ts";

const { meet, start, startRelay, tearDown } = makeLab();
afterEach(tearDown);

const current = { features: [levelFeature(7), questionsFeature], level: 7 };
const https: PeerHttp = { ask: () => Promise.resolve({ ok: true, status: 200, body: "by HTTPS" }), close: () => undefined };

async function pair(first: Partial<LabStart> = {}, second = first): Promise<readonly [LabMember, LabMember]> {
  const members = [await start({ id: 1, ...current, ...first }), await start({ id: 2, ...current, ...second })] as const;
  members[1].transport.respond("/echo", (body) => body);
  await meet(...members);
  return members;
}

async function ask(from: LabMember, to: LabMember, path: string, body: unknown, timeoutMs = 5_000): Promise<unknown> {
  const reply = await overConnection(from.transport, https).ask("POST", to.address, path, timeoutMs, body);
  return reply.ok ? reply.body : reply.why;
}

describe("a question to another member", () => {
  it("is answered on the control connection, each with its own reply", async () => {
    const [one, two] = await pair();
    two.transport.respond("/slow", (body) => sleep(50, body));
    expect(await Promise.all([ask(one, two, "/slow", { n: 1 }), ask(one, two, "/echo", { n: 2 })])).toEqual([{ n: 1 }, { n: 2 }]);
  });

  it("goes over HTTPS when the peer reads no questions", async () => {
    const [one, two] = await pair({}, { features: [levelFeature(7)] });
    expect(await ask(one, two, "/echo", 1)).toBe("by HTTPS");
  });

  it("goes over HTTPS when it is large, declined or failed, or loses its connection", async () => {
    const [one, two] = await pair();
    two.transport.respond("/fails", () => Promise.reject(new Error("no")));
    two.transport.respond("/dies", () => two.kill().then(() => 1));
    expect(await ask(one, two, "/echo", "x".repeat(5_000))).toBe("by HTTPS");
    for (const path of ["/unknown", "/fails", "/dies"]) expect(await ask(one, two, path, 1)).toBe("by HTTPS");
  });

  it("ends at its deadline", async () => {
    const [one, two] = await pair();
    two.transport.respond("/hangs", () => new Promise(() => undefined));
    expect(await ask(one, two, "/hangs", 1, 30)).toBe("no answer within 30 ms");
  });
});

describe("connections that carry nothing", () => {
  const limits = { pingMs: 100, silentMs: 1_000, idlePingMs: 60_000 };

  it("stay open without pings, and all end when the peer falls silent", async () => {
    const one = await start({ id: 1, ...current, limits });
    const two = await start({ id: 2, ...current, limits });
    const relay = await startRelay(two.port);
    const ping = vi.spyOn(WebSocket.prototype, "ping");
    onTestFinished(() => ping.mockRestore());
    one.transport.setPeers([{ id: 2, address: relay.address }]);
    await until("connected", () => isOpen(one, 2));
    await until("longer than a silence may last", () => ping.mock.calls.length > 20);
    const pingsOf = (channel: string): number =>
      ping.mock.contexts.filter((ws) => (ws as WebSocket).url.endsWith(channel)).length;
    expect(pingsOf("append") + pingsOf("snapshot")).toBeLessThanOrEqual(4);
    expect(one.events.filter(({ kind }) => kind === "down")).toEqual([]);

    relay.freeze();
    await until("all three have ended", () => one.events.filter(({ kind }) => kind === "down").length >= 3);
  });

  it("get the whole time for a silence from their first use, however long ago the peer was heard", async () => {
    const patient = { ...limits, silentMs: 2_000 };
    const one = await start({ id: 1, ...current, limits: patient });
    // The receiver must not be the one that closes.
    const two = await start({ id: 2, ...current, limits: { ...limits, silentMs: 60_000 } });
    const relay = await startRelay(two.port);
    one.transport.setPeers([{ id: 2, address: relay.address }]);
    await until("connected", () => isOpen(one, 2));
    const ping = vi.spyOn(WebSocket.prototype, "ping");
    onTestFinished(() => ping.mockRestore());
    await until("the first pings are answered", () => ping.mock.calls.length > 10);
    relay.freeze();
    await sleep(400);
    const usedAt = performance.now();
    one.transport.send([{ from: 1, to: 2, term: 1, m: { t: "app", prev: { term: 1, index: 1 }, commit: 0, entries: [] } }]);
    await until("it has ended", () => one.events.some((event) => event.kind === "down" && event.channel === "append"));
    expect(performance.now() - usedAt).toBeGreaterThan(patient.silentMs);
  });

  it("are pinged as before when the peer is of release 0.6.0, which would close them", async () => {
    const ping = vi.spyOn(WebSocket.prototype, "ping");
    onTestFinished(() => ping.mockRestore());
    const [, two] = await pair({ limits }, { limits, features: [levelFeature(7)] });
    const isToOld = (ws: unknown): boolean => (ws as WebSocket).url.endsWith(`${two.address}/v1/peer/append`);
    await until("it is pinged again and again", () => ping.mock.contexts.filter(isToOld).length >= 5);
  });
});
