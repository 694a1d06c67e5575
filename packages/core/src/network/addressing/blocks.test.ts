import { describe, expect, it } from "vitest";
import { networkDefaults } from "../../config/network-settings.ts";
import { blockCount, blockOf, findFreeBlock, instanceAddresses, reservedAddresses, sharedAddresses } from "./blocks.ts";

describe("the private network's addresses", () => {
  it("the default range has three blocks for each of 5,000 nodes", () => {
    expect(blockCount(networkDefaults.range)).toBe(16_383);
    expect(sharedAddresses(networkDefaults.range)).toEqual({ gateway: "10.112.0.1", unidentified: "10.112.0.2" });
  });

  it("a node's own addresses go to no instance", () => {
    expect(reservedAddresses("10.112.1.64")).toEqual({
      tunnels: ["10.112.1.65", "10.112.1.66"],
      entrance: "10.112.1.67",
      agent: "10.112.1.68",
      direct: "10.112.1.69",
    });
    const addresses = instanceAddresses("10.112.1.64", true);
    expect([addresses.length, addresses[0], addresses.at(-1)]).toEqual([57, "10.112.1.70", "10.112.1.126"]);
  });

  it.each([
    ["10.112.1.0", "10.112.1.1", "10.112.1.62"],
    ["192.168.255.192", "192.168.255.193", "192.168.255.254"],
  ])("the further block %s has the instances from %s to %s", (block, first, last) => {
    const addresses = instanceAddresses(block, false);
    expect([addresses.length, addresses[0], addresses.at(-1)]).toEqual([62, first, last]);
    expect(new Set(addresses.map(blockOf))).toEqual(new Set([block]));
  });

  it.each([0, 1, 2, 2 ** 32 - 1])("from the random number %i each block but the gateway's is found once", (random) => {
    const taken = new Set<string | undefined>();
    const find = () => findFreeBlock("172.20.5.0/24", random, (block) => taken.has(block));
    for (let round = 0; round < 3; round++) taken.add(find());
    expect(taken).toEqual(new Set(["172.20.5.64", "172.20.5.128", "172.20.5.192"]));
    expect(find()).toBeUndefined();
  });

  it("another random number gives another block", () => {
    expect([0, 4].map((random) => findFreeBlock(networkDefaults.range, random, () => false))).toEqual([
      "10.112.0.64",
      "10.112.1.64",
    ]);
  });

  it.each(["fd00::/16", "10.0.0.0/26", "10.0.0.0"])("%s is no range", (range) => {
    expect(() => blockCount(range)).toThrow("no IPv4 subnet");
  });
});
