import { expect, it } from "vitest";
import { joinAddressesOf } from "../../cluster/agent-protocol/join-addresses.ts";
import { InstanceAdopted } from "../../cluster/cloud-instance/events.ts";
import { PublicAddressObserved } from "../../cluster/public-address/events.ts";
import { readyCluster } from "../../testing/rules-bench.ts";
import type { NodeAnswer } from "./node.ts";
import { rosterRoutes } from "./routes.ts";

function answersAfter(instance: string, address: string) {
  const { world } = readyCluster(1);
  world.apply([
    InstanceAdopted.of("n1", { provider: "aws", attempt: 1, zone: "", size: "s", instance: "i-2", address: "127.0.0.1:7401" }),
    PublicAddressObserved.of("n1", { instance, address }),
  ]);
  const { get, publicEndpoints } = rosterRoutes.routes;
  const request = { params: { name: "n1" } } as never;
  return { join: joinAddressesOf(get.read?.(world, request) as NodeAnswer), ...publicEndpoints.read?.(world, request) };
}

it.each([
  ["203.0.113.7", "203.0.113.7"],
  ["2001:db8::1", "[2001:db8::1]"],
])("hosts and people are given a member's public address %s", (address, host) => {
  expect(answersAfter("i-2", address)).toEqual({
    peers: ["127.0.0.1:7401"],
    join: ["127.0.0.1:8401", `${host}:8401`],
    endpoints: [`${host}:7401`],
  });
});

it("nobody is given the address of an earlier machine", () => {
  expect(answersAfter("i-1", "203.0.113.6")).toEqual({ peers: ["127.0.0.1:7401"], join: ["127.0.0.1:8401"], endpoints: [] });
});
