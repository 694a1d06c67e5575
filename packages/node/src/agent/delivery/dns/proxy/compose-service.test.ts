import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it, onTestFinished, vi } from "vitest";
import type { Task } from "../../../workloads/runtime/runtime.ts";
import { ProxyFolder } from "../../../helper-process/proxy-folder.ts";
import { Directory } from "../directory.ts";
import { PrivateNames } from "../private-names.ts";

const address = "10.112.1.10";
const gateway = "10.112.0.1";
const task = {
  id: "web.0.1",
  workload: "web",
  tenant: null,
  network: { link: "veth", address },
  template: { ...specOf().template, container: { peerGroup: "shop", networks: ["default"] } },
} as unknown as Task;
const things = {
  "cluster/test": { network: { mode: "enforcing", range: "10.112.0.0/12" } },
  "network-node/n1": { blocks: ["10.112.1.0"], keys: {} },
  [`network-address/${address}`]: { placement: task.id, groups: [] },
};

it("a Compose service gets the DNS proxy, and loses the node's servers", async () => {
  // A start begins with the proxy's table, and ends there in this test.
  const writeTable = vi.spyOn(ProxyFolder.prototype, "write").mockImplementation(() => {
    throw new Error("no room");
  });
  onTestFinished(() => writeTable.mockRestore());
  const atGateway = vi.fn<(task: Task, gateway: string, isProxied: boolean) => void>();
  const names = new PrivateNames({
    node: "n1",
    key: "key",
    folder: { path: "/nowhere" },
    log: { info: () => undefined, warn: () => undefined },
    directory: new Directory(() => undefined),
    view: () => ({ things }),
    tasks: () => [task],
    resolver: { atGateway, listenAt: async () => ({}), servers: [], upstreams: [] } as never,
    network: {
      tunnels: { hasBeenOpen: () => true, probePeers: async () => new Map() },
      pathTo: () => "open",
      setEnvironment: async () => undefined,
    },
  });

  await names.attach(task);
  expect(writeTable).toHaveBeenCalledWith("table.json", expect.stringContaining(address));
  expect(atGateway).toHaveBeenLastCalledWith(task, gateway, true);
});
