/** The address of a role, from the broadcast rows to the relay on loopback. No member and no agent takes part in a failover. */
import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { connect, createServer, type AddressInfo, type Server } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { AddressRow } from "@aether/core/internal/delivery/discovery/address";
import { endpointOf } from "@aether/core/internal/delivery/discovery/endpoint";
import { describe, expect, it, onTestFinished } from "vitest";
import { freePort } from "../../../testing/cluster-harness.ts";
import type { Answer } from "../../workloads/resources/health-check.ts";
import { buildForwards } from "./bindings.ts";
import { Relay } from "./relay/relay.ts";
import { RoleHolders } from "./relay/role-holders.ts";

const host = "127.0.0.1";
const patient = { timeout: 20_000 };

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, host), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** It greets each client with its number. With the role "silent" it answers no check. */
async function startInstance(number: number, role: string) {
  const instance = { role, checks: 0, delayMs: 0, clients: 0 };
  const sql = createServer((socket) => {
    instance.clients++;
    socket.on("error", () => undefined).write(String(number));
  });
  const api = createHttpServer(({ url }, answer) => {
    instance.checks++;
    if (instance.role === "silent") return;
    setTimeout(() => answer.writeHead(url === `/${instance.role}` ? 200 : 503).end(), instance.delayMs);
  });
  const ports = [
    { name: "sql", protocol: "tcp", port: await listen(sql) },
    { name: "api", protocol: "http", port: await listen(api) },
  ] as const;
  return Object.assign(instance, { endpoint: endpointOf(`db.${number}.a`, { node: "a1", pool: "default", host, ports }) });
}
type Instance = Awaited<ReturnType<typeof startInstance>>;

const startThree = (...roles: readonly [string, string, string]) =>
  Promise.all([startInstance(0, roles[0]), startInstance(1, roles[1]), startInstance(2, roles[2])]);

/** Resolves when the relay has had the time to act on two more checks of the instance. */
async function awaitChecks(instance: Instance, count = 2): Promise<void> {
  const wanted = instance.checks + count;
  await expect.poll(() => instance.checks, patient).toBeGreaterThanOrEqual(wanted);
}

const row: AddressRow = {
  ports: [{ name: "sql", protocol: "tcp", port: 5_432, isFixed: false }],
  sides: [
    {
      workload: "db",
      weight: 10_000,
      roles: ["primary", "replica"].map((name) => ({ name, check: { port: "api", path: `/${name}`, timeoutMs: 500 } })),
    },
  ],
  hasContainers: false,
  drainMs: 30_000,
};

async function openAddress(role: string, instances: readonly Instance[]) {
  const relay = new Relay();
  onTestFinished(async () => void (await relay.apply([])));
  const port = await freePort();
  const binding = { service: `db.${role}`, tenant: null, host, isShared: false, relayPorts: { "5432/tcp": port }, subnets: [] };
  const list = (listed: readonly Instance[]) =>
    relay.apply(buildForwards(binding, row, "nat", () => listed.map(({ endpoint }) => endpoint)));
  await list(instances);
  const dial = () => {
    const client = { greeting: "", isClosed: false };
    const socket = connect({ host, port }).on("error", () => undefined);
    socket.on("data", (bytes) => (client.greeting += String(bytes))).on("close", () => (client.isClosed = true));
    onTestFinished(() => void socket.destroy());
    return client;
  };
  const reach = async () => {
    const client = dial();
    await expect.poll(() => client.greeting !== "" || client.isClosed, patient).toBe(true);
    return client;
  };
  return { list, dial, reach };
}

describe("the address of the primary", { timeout: 60_000 }, () => {
  it("follows a failover, and closes the connections to the old primary", async () => {
    const [first, second, third] = await startThree("primary", "replica", "replica");
    const { reach } = await openAddress("primary", [first, second, third]);
    const old = await reach();
    expect(old).toEqual({ greeting: "0", isClosed: false });
    first.role = "replica";
    third.role = "primary";
    await expect.poll(() => old.isClosed, patient).toBe(true);
    expect([(await reach()).greeting, second.clients]).toEqual(["2", 0]);
  });

  it("leads to neither of two that claim the role, also if one answers later", async () => {
    const [first, second, third] = await startThree("primary", "primary", "replica");
    second.delayMs = 200;
    const { dial, reach } = await openAddress("primary", [first, second, third]);
    dial();
    await awaitChecks(second);
    expect([first.clients, second.clients]).toEqual([0, 0]);
    first.role = "replica";
    const client = await reach();
    expect(client.greeting).toBe("1");
    first.role = "primary";
    await expect.poll(() => client.isClosed, patient).toBe(true);
    expect(first.clients).toBe(0);
  });

  it("stays with the primary while all are too busy to answer, until another claims the role", async () => {
    const [first, second, third] = await startThree("primary", "replica", "replica");
    const { reach } = await openAddress("primary", [first, second, third]);
    const client = await reach();
    for (const instance of [first, second, third]) instance.role = "silent";
    await awaitChecks(first, 4);
    expect(client.isClosed).toBe(false);
    second.role = "primary";
    await expect.poll(() => client.isClosed, patient).toBe(true);
    expect((await reach()).greeting).toBe("1");
  });

  it("closes on a node that reaches the primary but not the others, which may have chosen another", async () => {
    let others: Answer = "failed";
    const holders = new RoleHolders(
      "primary",
      () => undefined,
      async (asked) => (asked === "near" ? "passed" : others),
    );
    onTestFinished(() => holders.close());
    holders.follow(["near", "far", "farther"].map((id) => ({ id, host: id, check: { port: 1, timeoutMs: 1 } })));
    await expect.poll(() => [...holders.ids], patient).toEqual(["near"]);
    others = "unreachable";
    await expect.poll(() => [...holders.ids], patient).toEqual([]);
    await sleep(1_200);
    expect([...holders.ids]).toEqual([]);
  });

  it("follows the reports of a command, and leaves a reported primary that is unlisted or unreachable", async () => {
    let dead = "";
    const holders = new RoleHolders(
      "primary",
      () => undefined,
      async (asked) => (asked === dead ? "unreachable" : "passed"),
    );
    onTestFinished(() => holders.close());
    const expectAfter = (reports: Record<string, boolean>, ...ids: string[]) => {
      const check = { port: 1, timeoutMs: 1 };
      holders.follow(Object.entries(reports).map(([id, isReported]) => ({ id, host: id, check, isReported })));
      return expect.poll(() => [...holders.ids], patient).toEqual(ids);
    };
    await expectAfter({ a: true, b: false, c: false }, "a");
    await expectAfter({ b: false, c: false }, "a");
    await expectAfter({ b: true, c: false }, "b");
    await expectAfter({ a: false, b: true, c: true });
    dead = "b";
    await expectAfter({ a: false, b: true, c: true }, "c");
  });

  it("stays with a primary that is told to stop until it has handed over, and never returns to its port", async () => {
    const [first, second, third] = await startThree("primary", "replica", "replica");
    const { list, dial, reach } = await openAddress("primary", [first, second, third]);
    const client = await reach();
    await list([second, third]);
    await awaitChecks(first);
    expect([client.isClosed, (await reach()).greeting]).toEqual([false, "0"]);
    first.role = "replica";
    await expect.poll(() => client.isClosed, patient).toBe(true);
    first.role = "primary";
    dial();
    await sleep(1_200);
    expect(first.clients).toBe(2);
  });
});

it("the address of another role leads to all that pass, and ends only the connections of one that fails", patient, async () => {
  const [first, second, third] = await startThree("primary", "replica", "replica");
  const { list, reach } = await openAddress("replica", [first, second, third]);
  await Promise.all([awaitChecks(second), awaitChecks(third)]);
  const clients = [await reach(), await reach()].toSorted((a, b) => a.greeting.localeCompare(b.greeting));
  expect(clients.map(({ greeting }) => greeting)).toEqual(["1", "2"]);
  await list([first, second]);
  second.role = "primary";
  await expect.poll(() => clients.map(({ isClosed }) => isClosed), patient).toEqual([true, false]);
});
