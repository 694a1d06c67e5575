/** The parts of lasting addresses that need only loopback. */
import { once } from "node:events";
import { createServer } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { AddressRow } from "@aether/core/internal/delivery/discovery/address";
import { endpointOf } from "@aether/core/internal/delivery/discovery/endpoint";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it, onTestFinished } from "vitest";
import { freePort } from "../../../testing/cluster-harness.ts";
import { InstanceChecks } from "../ingress/instance-checks.ts";
import { Directory } from "../dns/directory.ts";
import { hostsText } from "../dns/hosts-file.ts";
import { checkInstance } from "../../workloads/resources/health-check.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { addressFor, listCheckedInstances, buildForwards, newBinding, withPorts } from "./bindings.ts";
import { drain } from "./drain.ts";

const host = "127.0.0.1";
const main = { name: "main", protocol: "http" } as const;
const endpointRow = (port: number) => ({ node: "a1", pool: "default", host, ports: [{ ...main, port }] });
const rowOf = (port: number, more: Partial<AddressRow> = {}): AddressRow => ({
  ports: [{ ...main, port, isFixed: false }],
  sides: [{ workload: "api", weight: 10_000 }],
  hasContainers: false,
  drainMs: 60_000,
  ...more,
});
const taskOf = (port = 0, kind: "process" | "vm" = "process") =>
  ({
    id: "api.0.a",
    tenant: null,
    host,
    ports: { main: port },
    template: specOf({}, { kind, ports: [main] }).template,
  }) as unknown as Task;

async function answering(status: number | ((hostHeader?: string) => number), address = host): Promise<number> {
  const server = createServer(({ headers }, answer) =>
    answer.writeHead(typeof status === "number" ? status : status(headers.host)).end(),
  ).listen(0, address);
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

describe("without root", () => {
  const fresh = newBinding("key", "loopback", taskOf(), "api");
  const given = async (row: AddressRow, task = taskOf(), binding = fresh) => {
    const { address, hasName } = addressFor(task, await withPorts(binding, row, "loopback", []), row, "loopback");
    return [address.host, address.ports[0]?.port === row.ports[0]?.port, hasName];
  };

  it("a service has its own port and name, at an address that differs by agent, tenant and service", async () => {
    expect(await given(rowOf(await freePort()))).toEqual([fresh.host, true, true]);
    const others = [
      newBinding("other", "loopback", taskOf(), "api"),
      newBinding("key", "loopback", { ...taskOf(), tenant: "shop" }, "api"),
      newBinding("key", "loopback", taskOf(), "db"),
    ];
    expect(others.map((other) => other.host)).not.toContain(fresh.host);
  });

  it("a port that is taken, or that an instance needs, is replaced, and the name must not lead to its holder", async () => {
    expect(await given(rowOf(await answering(200, fresh.host)))).toEqual([fresh.host, false, false]);
    const ports = [{ ...main, port: await freePort(), isFixed: true }];
    expect(await given(rowOf(0, { ports }))).toEqual([fresh.host, false, false]);
  });

  it("a machine gets a port at QEMU's gateway", async () => {
    const task = taskOf(0, "vm");
    expect(await given(rowOf(8_000), task, newBinding("key", "loopback", task, "api"))).toEqual(["10.0.2.2", false, false]);
  });
});

it.each([
  ["each side has its share", [9_000, 1_000], ["stable", "candidate"], [1, 2]],
  ["a candidate without a share gets nothing, also when it is alone", [10_000, 0], ["candidate"], []],
  ["the stable side stands in for a candidate that has all and is gone", [0, 10_000], ["stable"], [1]],
])("%s", (_title, weights, ready, ports) => {
  const names = ["stable", "candidate"];
  const row = rowOf(80, { sides: names.map((workload, at) => ({ workload, weight: weights[at]! })) });
  const binding = { ...newBinding("key", "nat", taskOf(), "api"), relayPorts: { "80/tcp": 32_001 } };
  const [forward] = buildForwards(binding, row, "nat", (name) =>
    ready.includes(name) ? [endpointOf("a.0.a", endpointRow(names.indexOf(name) + 1))] : [],
  );
  expect(forward?.sides.flatMap(({ instances }) => instances.map(({ port }) => port))).toEqual(ports);
});

it("a number leads to each release's own port, when a release has changed their order", () => {
  const port = (name: string, number: number) => ({ name, protocol: "http" as const, port: number, isFixed: false });
  const ports = [port("api", 8_000), port("admin", 8_001), port("admin", 8_000), port("api", 8_001)];
  const row = rowOf(0, { ports, sides: ["stable", "candidate"].map((workload) => ({ workload, weight: 5_000 })) });
  const own = { stable: [port("api", 1), port("admin", 2)], candidate: [port("admin", 3), port("api", 4)] };
  const binding = { ...newBinding("key", "nat", taskOf(), "api"), relayPorts: { "8000/tcp": 32_001, "8001/tcp": 32_002 } };
  const forwards = buildForwards(binding, row, "nat", (name) => [
    endpointOf("a.0.a", { ...endpointRow(0), ports: own[name as keyof typeof own] }),
  ]);
  expect(forwards.map(({ sides }) => sides.map(({ instances }) => instances[0]?.port))).toEqual([
    [1, 3],
    [2, 4],
  ]);
});

it("a node without a leader checks with the release's headers, and leaves out those that fail while another passes", async () => {
  const ports = [await answering((name) => (name === "api.test" ? 200 : 400)), await answering(503), await freePort()];
  const all = ports.map((port) => endpointOf(`api.${port}.a`, endpointRow(port)));
  const check = { port: "main", timeoutMs: 20_000, path: "/ready", headers: { Host: "api.test" } };
  const row = rowOf(80, { sides: [{ workload: "api", weight: 10_000, check }] });
  const binding = { ...newBinding("key", "nat", taskOf(), "api"), relayPorts: { "80/tcp": 32_001 } };
  const log = { info: () => undefined, warn: () => undefined };
  const checks = new InstanceChecks({ clock: { now: () => 100 * performance.now() }, log, checkInstance });
  const served = (listed: typeof all) => {
    const failing = new Set(checks.failing(listCheckedInstances(row, () => all)).map(({ id }) => id));
    return buildForwards(binding, row, "nat", () => listed, failing)[0]?.sides[0]?.instances.map(({ port }) => port);
  };
  await expect.poll(() => served(all), { timeout: 20_000 }).toEqual(ports.slice(0, 1));
  expect(served(all.slice(1))).toEqual(ports.slice(1));
});

describe("an instance that is to stop", () => {
  async function leaving(others: Record<string, unknown>, row = rowOf(80)) {
    const port = await answering(200);
    const directory = new Directory(() => undefined);
    directory.take({ whole: true, things: others, removed: [] });
    const client = connect(port, host);
    onTestFinished(() => void client.destroy());
    await once(client, "connect");
    return { client, drained: drain(taskOf(port), { rows: () => [row], directory, cgroups: [], isOver: () => false }) };
  }
  const another = { "endpoint/api.1.b": endpointRow(1) };

  it("waits for its last connection, and then for nodes that are late", { timeout: 30_000 }, async () => {
    const { client, drained } = await leaving(another);
    expect(await Promise.race([drained, sleep(3_600, "waits")])).toBe("waits");
    client.destroy();
    expect(await Promise.race([drained, sleep(2_000, "waits")])).toBe("waits");
    await expect(drained).resolves.toBeUndefined();
  });

  it("waits no longer than the limit, and not at all if it is the last", async () => {
    await expect((await leaving(another, rowOf(80, { drainMs: 300 }))).drained).resolves.toBeUndefined();
    await expect((await leaving({})).drained).resolves.toBeUndefined();
  });

  it("waits until it is unlisted, also if it is the last", async () => {
    const directory = new Directory(() => undefined);
    const task = taskOf();
    directory.take({ whole: true, things: { [`endpoint/${task.id}`]: endpointRow(1) }, removed: [] });
    let polls = 0;
    const isOver = (): boolean => {
      if (++polls === 3) directory.take({ whole: true, things: {}, removed: [] });
      return false;
    };
    await drain(task, { rows: () => [rowOf(1)], directory, cgroups: [], isOver });
    expect(polls).toBe(3);
  });
});

it("a service's name wins over the node's hosts file, whose other names stay", () => {
  expect(hostsText("127.0.0.1 localhost DB # mine\n10.0.0.1 db\n", { db: "240.1.1.1" })).toBe(
    "127.0.0.1 localhost\n240.1.1.1 db\n",
  );
});
