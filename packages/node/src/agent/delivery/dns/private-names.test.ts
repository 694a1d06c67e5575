/** A node's names and lasting addresses in the private network, without a kernel. */
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it } from "vitest";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { buildForwards, newBinding } from "../addresses/bindings.ts";
import type { NetworkEnvironment } from "../ingress/network-ports.ts";
import { Directory } from "./directory.ts";
import type { Answer } from "./listener.ts";
import { PrivateNames } from "./private-names.ts";
import { appendClient, proxyTokenOf } from "./proxy/client-trailer.ts";
import { emptyAnswer, type Query } from "./respond.ts";
import { classes, flags, nameBytes, parseMessage, rcodes, types, words } from "./wire.ts";

const sql = { name: "sql", protocol: "tcp", port: 5_432 } as const;
const endpoint = (address: string, more: object = {}) => ({
  node: "n2",
  pool: "default",
  tenant: "acme",
  host: address,
  address,
  ports: [sql],
  isPrivate: true,
  ...more,
});
const serviceRow = (workload: string, more: object = {}) => ({
  tenant: "acme",
  ports: [{ ...sql, isFixed: false }],
  sides: [{ workload, weight: 10_000 }],
  ...more,
});
const taskOf = (workload: string, tenant: string, template: object = {}, scope?: string) =>
  ({ id: `${workload}.0.1`, workload, tenant, scope, template: specOf({}, template).template }) as Task;

const tasks = {
  "10.112.1.10": taskOf("web", "acme", {}, "web"),
  "10.112.1.11": taskOf("report", "acme"),
  "10.112.1.12": taskOf("partner", "other", { uses: ["db"] }),
  "10.112.1.13": taskOf("sealed", "acme", { internet: false }),
};
const [web = "", report = "", partner = "", sealed = ""] = Object.keys(tasks);
const lastingOf = (service: string, tenant = "acme") => newBinding("key", "nat", taskOf("any", tenant), service);

async function start(mode: "counting" | "enforcing", endpoints: object, sharedWith: readonly string[] = []) {
  const things = {
    "cluster/test": { network: { mode, range: "10.112.0.0/12" } },
    "network-node/n1": { blocks: ["10.112.1.0"], keys: {} },
    ...Object.fromEntries(Object.entries(tasks).map(([at, { id }]) => [`network-address/${at}`, { placement: id, groups: [] }])),
    "network-address/10.112.2.10": { placement: "db.0.1", givenIndex: 5, groups: ["service:acme/db"] },
    "network-address/10.112.2.12": { placement: "db.1.0a", givenIndex: 20, groups: ["service:acme/db"] },
    "network-address/10.112.2.11": { placement: "db.1.f9", givenIndex: 5, groups: ["service:acme/db"] },
    ...endpoints,
  };
  const view = { things };
  const directory = new Directory(() => undefined);
  const rows = {
    "service-address/db": serviceRow("db", { sharedWith }),
    "service-address/billing": serviceRow("billing"),
    "app-service/db": { application: "shop", tenant: "acme" },
    "app-service/web": { application: "shop", tenant: "acme" },
  };
  directory.take({ whole: true, things: rows, removed: [] });
  directory.hasApplicationPeers = mode === "enforcing";
  directory.takeView(view);
  const environment: Partial<NetworkEnvironment> = {};
  const open = new Set<string>();
  const forwarded = new Array<string>();
  let answer: Answer = () => null;
  async function forward(query: Query): Promise<Buffer> {
    forwarded.push(query.question.name);
    return emptyAnswer(query, rcodes.NXDOMAIN);
  }
  const listenAt = async (_host: string, given: Answer) => void (answer = given);
  const names = new PrivateNames({
    node: "n1",
    key: "key",
    folder: { path: "/nowhere" },
    log: { info: () => undefined, warn: () => undefined },
    directory,
    view: () => view,
    tasks: () => Object.values(tasks),
    resolver: { forwarder: { forward }, listenAt, servers: [] } as never,
    network: {
      tunnels: { hasBeenOpen: (address) => open.has(address), probePeers: async () => new Map() },
      pathTo: () => "open",
      setEnvironment: async (change) => void Object.assign(environment, change),
    },
  });
  await names.follow();
  async function ask(source: string, name: string, wrap = (query: Buffer) => query): Promise<string> {
    const query = Buffer.concat([words(7, 0, 1, 0, 0, 0), nameBytes(name), words(types.A, classes.IN)]);
    const reply = await answer(wrap(query), "udp", source);
    if (reply === null) return "silent";
    if ((reply.readUInt16BE(2) & flags.rcode) === rcodes.NXDOMAIN) return "unknown";
    return (parseMessage(reply)?.answers ?? []).map(({ end }) => reply.subarray(end - 4, end).join(".")).join(" ");
  }
  function serve(tenant: string) {
    const addresses = names.addresses();
    const binding = { ...lastingOf("db", tenant), relayPorts: { "5432/tcp": 32_001 } };
    const row = directory.addressOf("db", tenant);
    const forwards = buildForwards(binding, row, "nat", (workload) => addresses.instancesOf(workload, tenant));
    return addresses.serve([{ binding, forwards }], Object.values(tasks));
  }
  return { names, directory, environment, open, forwarded, ask, serve };
}

const ready = { "endpoint/db.0.1": endpoint("10.112.2.10") };
const onNodePort = { "endpoint/db.0.1": endpoint("10.112.2.10", { host: "192.0.2.2", isPrivate: undefined }) };

describe("the resolver at the gateway", () => {
  it("gives a service's ready instances, and an instance from its placement on", async () => {
    const { ask } = await start("enforcing", ready);
    const names = ["db.service.aether", "db.1.instance.aether", "1.db.shop.app.aether", "db.2.instance.aether"];
    expect(await Promise.all(names.map((name) => ask(web, name)))).toEqual([
      "10.112.2.10",
      "10.112.2.12",
      "10.112.2.12",
      "unknown",
    ]);
  });

  it("gives the short names of the asker's application without asking upstream", async () => {
    const { ask, forwarded } = await start("enforcing", ready);
    expect([await ask(web, "db"), forwarded]).toEqual([lastingOf("db").host, []]);
  });

  it("gives an address that refuses for a service that the asker does not use, and names it to the router", async () => {
    const { ask, environment } = await start("enforcing", ready);
    const { host } = lastingOf("billing");
    expect([await ask(report, "billing"), await ask(report, "billing.service.aether")]).toEqual([host, host]);
    expect(environment.lasting).toMatchObject([{ host, service: "billing", callers: [] }]);
    expect(await ask(partner, "billing")).toBe("unknown");
  });

  it("knows no service of the asker's application that is on another network", async () => {
    const { ask, directory } = await start("enforcing", ready);
    directory.take({ whole: false, things: { "service-address/db": serviceRow("db", { networks: ["back"] }) }, removed: [] });
    expect(await ask(web, "db")).toBe("unknown");
  });

  it("shows another tenant's service only with a grant", async () => {
    const askAll = async (sharedWith: readonly string[]) => {
      const { ask } = await start("enforcing", ready, sharedWith);
      return [await ask(partner, "db.service.aether"), await ask(partner, "db.1.instance.aether")];
    };
    expect(await askAll([])).toEqual(["unknown", "unknown"]);
    expect(await askAll(["other"])).toEqual(["10.112.2.10", "10.112.2.12"]);
  });

  it("forwards nothing for a task without internet, and does not answer an address that is no task's", async () => {
    const { ask, forwarded } = await start("enforcing", ready);
    expect([await ask(sealed, "example.test"), await ask("10.112.2.10", "example.test"), forwarded]).toEqual([
      "unknown",
      "silent",
      [],
    ]);
  });

  it("gives private addresses also while the cluster only counts", async () => {
    const { ask, directory } = await start("counting", onNodePort);
    expect([await ask(web, "db.service.aether"), directory.instancesOf("db", "acme")[0]?.host]).toEqual([
      "10.112.2.10",
      "192.0.2.2",
    ]);
  });
});

describe("a lasting address", () => {
  it("lets in only the tasks that may use it, and dials from the agent's address", async () => {
    const served = await (await start("enforcing", ready, ["other"])).serve("other");
    expect(served?.lasting).toMatchObject([{ callers: ["partner.0.1"], instances: ["10.112.2.10"] }]);
    expect(served?.forwards).toMatchObject([
      { subnets: [`${partner}/32`], sides: [{ instances: [{ host: "10.112.2.10", localAddress: "10.112.1.4" }] }] },
    ]);
    expect(served?.translations.output.filter((rule) => !rule.startsWith("ct mark"))).toEqual([]);
  });

  it("has no caller once the grant is withdrawn", async () => {
    const served = await (await start("enforcing", ready)).serve("other");
    expect([served?.lasting[0]?.callers, served?.translations.output]).toEqual([[], []]);
  });

  it("keeps the node's port while the cluster counts, until the path has been open", async () => {
    const { names, serve, open, environment } = await start("counting", onNodePort);
    const target = async () => (await serve("acme"))?.forwards[0]?.sides[0]?.instances[0]?.host;
    expect([await target(), environment.nodePorts]).toEqual(["192.0.2.2", []]);
    open.add("10.112.2.10");
    names.forgetNodePorts();
    await names.follow();
    expect([await target(), environment.nodePorts]).toMatchObject([
      "10.112.2.10",
      [{ host: "192.0.2.2", address: "10.112.2.10" }],
    ]);
  });
});

describe("the directory", () => {
  it("keeps an endpoint that leaves the broadcast before the view makes it private", async () => {
    const { directory } = await start("counting", onNodePort);
    const hosts = () => directory.instancesOf("db", "acme").map(({ host }) => host);
    directory.take({ whole: true, things: {}, removed: [] });
    expect(hosts()).toEqual(["192.0.2.2"]);
    directory.takeView({ things: ready });
    expect(hosts()).toEqual(["10.112.2.10"]);
  });

  it("has the private endpoints of its files only until the first view", () => {
    const directory = new Directory(() => undefined);
    directory.take({ whole: true, things: ready, removed: [] });
    expect(directory.instancesOf("db", null)).toHaveLength(1);
    directory.takeView({ things: {} });
    expect(directory.instancesOf("db", null)).toEqual([]);
  });
});

it("only the DNS proxy can ask in the name of a task", async () => {
  const { ask } = await start("enforcing", ready);
  const askWith = (key: string) => ask("10.112.1.4", "db.service.aether", (query) => appendClient(query, web, proxyTokenOf(key)));
  expect(await askWith("key")).toBe("10.112.2.10");
  expect(await askWith("another key")).toBe("silent");
});
