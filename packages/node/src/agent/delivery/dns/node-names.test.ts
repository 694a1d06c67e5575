import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it, vi } from "vitest";
import type { AgentFolder } from "../../folder.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { emptyView } from "../../link/view.ts";
import { Warnings } from "../../warnings.ts";
import { ServiceAddresses } from "../addresses/service-addresses.ts";
import { hostNames, NodeNames } from "./node-names.ts";

const namesWith = (now: () => number, more: object = {}) =>
  new NodeNames({
    folder: { path: "/nowhere" } as AgentFolder,
    key: "key",
    log: { info: () => undefined, warn: () => undefined },
    clock: { now, after: () => () => undefined },
    launcher: { locate: () => expect.unreachable() },
    supervisor: () => ({ recordOf: () => undefined, tasks: [] }),
    ...more,
  });

it("an alias has its service's address, if that has one", () => {
  const names = hostNames({ "shop-db": "240.0.0.1", localhost: "240.0.0.2" }, { db: "shop-db", my_cache: "cache" });
  expect(names).toEqual({ "shop-db": "240.0.0.1", db: "240.0.0.1" });
});

it("a first start waits long for the services of wait_for, and not for the others that it uses", () => {
  let now = 0;
  const names = namesWith(() => now);
  const notReady = { ports: [], sides: [], hasContainers: true, drainMs: 0 };
  names.directory.take({
    whole: true,
    things: { "service-address/cache": notReady, "service-address/db": notReady },
    removed: [],
  });
  const awaited = (id: string, waitFor?: readonly string[], serviceVariables?: object) => {
    const { template } = specOf({}, { uses: ["cache", "db"], ...(waitFor && { waitFor }) });
    return names.awaitedBy({ id, workload: "web", tenant: null, template, serviceVariables } as Task);
  };
  const all = () => [awaited("a"), awaited("b", ["db"]), awaited("c", []), awaited("restarted", ["db"], {})];
  expect(all()).toEqual(["cache", "db", undefined, "db"]);
  now = 599_000;
  expect(all()).toEqual([undefined, "db", undefined, undefined]);
  now = 600_000;
  expect(all()).toEqual([undefined, undefined, undefined, undefined]);
});

it("a start waits for a service that it does not use until that is ready, although it sees no endpoint", () => {
  const names = namesWith(() => 0);
  const task = { id: "web.0.a", workload: "web", tenant: null, template: specOf({}, { waitFor: ["db"] }).template } as Task;
  const awaitedWith = (more: object) => {
    const row = { ports: [], sides: [{ workload: "db", weight: 10_000 }], hasContainers: true, drainMs: 0, ...more };
    names.directory.take({ whole: true, things: { "service-address/db": row }, removed: [] });
    return names.awaitedBy(task);
  };
  expect([awaitedWith({}), awaitedWith({ isReady: true })]).toEqual(["db", undefined]);
});

it("a start waits on while a service is healthy but its lasting address leads nowhere yet", () => {
  const names = namesWith(() => 0);
  const db = { node: "a1", pool: "default", host: "127.0.0.1", ports: [{ name: "sql", protocol: "tcp", port: 5_432 }] };
  const task = { id: "web.0.a", workload: "web", tenant: null, template: specOf({}, { uses: ["db"] }).template } as Task;
  const awaitedWith = (sides: readonly object[]) => {
    names.directory.take({
      whole: true,
      things: { "endpoint/db.0.a": db, "service-address/db": { ports: [], sides } },
      removed: [],
    });
    return names.awaitedBy(task);
  };
  expect([awaitedWith([]), awaitedWith([{ workload: "db", weight: 100 }])]).toEqual(["db", undefined]);
});

it("passes over the endpoints only when one of them, a path or the network's part of the view has changed", async () => {
  const hasBeenOpen = vi.fn<() => boolean>(() => true);
  let changePath = (): void => undefined;
  const onPathChange = (listener: () => void) => (changePath = listener);
  const network = { tunnels: { hasBeenOpen }, onPathChange, setEnvironment: async () => undefined };
  const names = namesWith(() => 0, { node: "n1", network, upstreams: [] });
  const endpoint = { node: "n2", pool: "default", host: "192.0.2.2", address: "10.112.2.10", ports: [] };
  let view = emptyView;
  function obey(things: object): void {
    view = { ...view, things: { ...view.things, ...things } };
    names.obey({ view, leaseUntil: 0 });
  }
  async function countPasses(change: () => unknown): Promise<number> {
    hasBeenOpen.mockClear();
    change();
    await vi.dynamicImportSettled();
    return hasBeenOpen.mock.calls.length;
  }
  const broadcast = (things: Record<string, unknown>) => () => names.take({ whole: false, things, removed: [] });
  await countPasses(() =>
    obey({
      "cluster/test": { network: { mode: "counting" } },
      "network-node/n1": { blocks: ["10.112.1.0"], keys: {} },
      "network-address/10.112.2.10": { placement: "db.0.1", groups: [] },
    }),
  );
  expect(await countPasses(broadcast({ "endpoint/db.0.1": endpoint }))).toBe(1);
  expect(await countPasses(broadcast({ "agent/n3": { host: "192.0.2.3" } }))).toBe(0);
  expect(await countPasses(() => obey({ "volume/data": {} }))).toBe(0);
  expect(await countPasses(() => obey({ "network-address/10.112.2.11": { placement: "db.1.1", groups: [] } }))).toBe(1);
  expect(await countPasses(changePath)).toBe(1);
});

it("the warning of a container that did not get its names ends when the container is removed", async () => {
  vi.spyOn(ServiceAddresses.prototype, "open").mockResolvedValue();
  vi.spyOn(ServiceAddresses.prototype, "changed").mockReturnValue();
  vi.spyOn(ServiceAddresses.prototype, "attach").mockImplementation(async (task) => task);
  const warnings = new Warnings({ now: () => 0 });
  const log = warnings.watch({ info: () => undefined, warn: () => undefined });
  let tasks = [{ id: "web.0.a", workload: "web", tenant: null, template: specOf({}, {}).template } as Task];
  const names = namesWith(() => 0, {
    log,
    launcher: { locate: () => ({ pid: 7 }) },
    supervisor: () => ({ recordOf: () => undefined, tasks }),
    setHosts: () => Promise.reject(new Error("podman failed: no such container")),
  });
  names.obey({ view: emptyView, leaseUntil: 0 });
  names.directory.hasApplicationPeers = true;
  vi.spyOn(names.directory, "peersOf").mockReturnValue([{ service: "db", names: ["db"] }]);
  const listAfterChange = () => {
    names.take({ whole: true, things: {}, removed: [] });
    return warnings.list().map(({ why }) => why);
  };
  await expect.poll(listAfterChange).toEqual([expect.stringContaining("no such container")]);
  tasks = [];
  await expect.poll(listAfterChange).toEqual([]);
});
