import { expect, it } from "vitest";
import { PrivatePaths } from "./private-paths.ts";
import { routingOf } from "./testing/instance.ts";

const instances = ["10.112.2.10", "10.112.3.10"].map((address) => ({ id: address, host: "192.0.2.2", port: 20_000, address }));
const routing = { ...routingOf([{ name: "r1", weight: 10_000, instances }]), revision: 1 };

function entranceWith(mode: string, states: readonly ("open" | "broken" | "unknown")[], hasRouter = true) {
  const pathTo = (address: string) => states[instances.findIndex(({ id }) => id === address)] ?? "unknown";
  const things = {
    "cluster/test": { network: { mode } },
    "network-node/edge": { blocks: ["10.112.1.0"], ...(hasRouter && { keys: {} }) },
  };
  const tunnels = { hasBeenOpen: (address: string) => pathTo(address) === "open", probePeers: async () => new Map() };
  const paths = new PrivatePaths({ things }, "edge", { pathTo, tunnels });
  const served = paths.forEntrance(routing);
  return {
    hosts: served.sides.flatMap((side) => side.instances.map(({ host }) => host)),
    isConfirmed: !paths.hasUnknownPath(served),
  };
}

it("an entrance leaves out an instance whose path is broken, unless none would be left", () => {
  expect(entranceWith("enforcing", ["open", "broken"]).hosts).toEqual(["10.112.2.10"]);
  expect(entranceWith("enforcing", ["broken", "broken"]).hosts).toEqual(["10.112.2.10", "10.112.3.10"]);
});

it("an entrance confirms a routing only when it has tried every path that it takes", () => {
  expect(entranceWith("enforcing", ["open", "unknown"]).isConfirmed).toBe(false);
  expect(entranceWith("counting", ["open", "unknown"])).toEqual({ hosts: ["10.112.2.10", "192.0.2.2"], isConfirmed: true });
});

it("an entrance without a router never falls back to a node's port when enforcing", () => {
  expect(entranceWith("enforcing", ["open", "open"], false).hosts).toEqual([]);
});
