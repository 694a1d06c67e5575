/** The node a1 runs the singleton db and is cut off. Its declared fence device may be another host's. */
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { expect, it } from "vitest";
import type { FenceDevice } from "../devices/fence-device.ts";
import { withHostCheck } from "./host-check.ts";
import { Rack } from "./testing/rack.ts";

const own = "4c4c4544-0042-3510-8052-b4c04f385931";

async function cutOff(hostUuid: string | undefined, deviceUuid: string | undefined): Promise<Rack> {
  const rack = await Rack.withDatabase();
  const device: FenceDevice = {
    read: async () => ({
      power: rack.off.has("a1") ? "off" : "on",
      evidence: "read",
      ...(deviceUuid && { systemUuid: deviceUuid }),
    }),
    set: async () => void rack.off.add("a1"),
    close: async () => undefined,
  };
  rack.faults = withHostCheck(device, "a1", hostUuid);
  await rack.contact("a1", "suspected");
  await rack.pass(30_000);
  return rack;
}

it("a BMC that names another system switches nothing off and proves nothing", async () => {
  const rack = await cutOff(own, "4c4c4544-0042-3510-8052-b4c04f385932");
  expect([[...rack.off], rack.fence()?.proof, rack.where("db")]).toEqual([[], null, ["a1 running"]]);
  expect(rack.fence()?.failures[0]?.evidence).toContain("it is another host's");
  await expect(rack.faults.set?.("reset")).rejects.toThrow("another host's");
});

it.each([own, "44454c4c-4200-1035-8052-b4c04f385931"])(
  "a BMC that names the node's system as %s proves at once",
  async (uuid) => {
    const rack = await cutOff(own, uuid);
    expect([rack.fence()?.proof?.by, rack.where("db")]).toEqual(["redfish", ["a2 running"]]);
  },
);

it.each([
  [own, undefined],
  [undefined, own],
])(
  "a device that cannot be checked proves only once the node's lease is over (host %s, device %s)",
  async (hostUuid, deviceUuid) => {
    const rack = await cutOff(hostUuid, deviceUuid);
    expect([[...rack.off], rack.fence()?.proof]).toEqual([["a1"], null]);
    rack.must("RecordAgentContact", "a1", { contact: "lost", names: ["a1"], asOf: rack.world.index }, memberOf("n1"));
    await rack.pass(5_000);
    expect([rack.fence()?.proof?.by, rack.where("db")]).toEqual(["redfish", ["a2 running"]]);
  },
);
