/** Zones and spot machines at the vendors' fakes. */
import { zoneOfNode } from "@aether/core/internal/cluster/cloud-instance/zone";
import { InstanceGone } from "@aether/core/internal/cluster/cloud-instance/events";
import { choosePlace, countInZones, placesOf, type Places } from "@aether/core/internal/maintenance/provisioning/zone-and-size";
import { ModelledCloud } from "@aether/core/internal/maintenance/provisioning/testing/modelled-cloud";
import { CloudDiskMade, CloudDiskOrdered } from "@aether/core/internal/storage/cloud-disk/events";
import { describe, expect, it } from "vitest";
import { publicAddressScan } from "./public-addresses.ts";
import { runFences } from "./testing/fleet-fences.ts";
import { cluster, type Vendor } from "./testing/fleet-world.ts";
import { servedFleet } from "./testing/served-fleet.ts";
import { aws, gcp, nodesAt, settle, vendors, worldOf } from "./testing/vendors.ts";

it("a cluster whose rows name only the region learns the real zones from the vendor", async () => {
  const fleet = await worldOf(aws(1), ["eu-central-1"]);
  expect(zoneOfNode(fleet.world, "n2")).toBe("eu-central-1");
  fleet.tasks = ({ compute }) => [
    publicAddressScan({ cluster: cluster.name, world: fleet.world, compute, now: fleet.vendor.clock.now }),
  ];
  await settle(fleet, fleet.executor(1), 2);
  expect([zoneOfNode(fleet.world, "n2"), fleet.rowOf("n2")?.spot]).toEqual(["eu-central-1a", false]);
});

describe("the next machine of a node that has lost its own", () => {
  /** n1, n2 and n3 begin in a, b and c. The zones are those that n2 tries, in order. */
  function tries(places: Partial<Places>, prepare: (cloud: ModelledCloud) => void = () => {}): readonly string[] {
    const cloud = new ModelledCloud(3);
    prepare(cloud);
    cloud.world.apply([InstanceGone.of("n2", { attempt: 1, how: "deleted", fruitless: 0 })]);
    const all = { zones: ["d", "a", "b", "c"], sizes: ["s"], ...places };
    const tried: { zone: string; size: string }[] = [];
    for (;;) {
      const place = choosePlace(placesOf(cloud.world, all, "n2"), tried, countInZones(cloud.world, all, undefined));
      if (place === null) return tried.map(({ zone }) => zone);
      tried.push(place);
    }
  }

  it("is tried in the node's zone first", () => {
    expect(tries({})).toEqual(["b", "d", "a", "c"]);
    expect(tries({ zones: ["region"], takesAnyZone: true })).toEqual(["b", "region"]);
  });

  it("leaves a zone that the operator has taken off the list, or that has more members than another", () => {
    expect(tries({ zones: ["a", "d"] })).toEqual(["d", "a"]);
    const crowd = (cloud: ModelledCloud) =>
      cloud.submit({ type: "DescribeInstance", id: "n2", instance: "m-n2-1", zone: "a", spot: false });
    expect(tries({ zones: ["a", "b", "c"] }, crowd)[0]).toBe("b");
  });

  it("is tried nowhere but in the zone of its cloud disks", () => {
    const made = { ref: "vol-1", zone: "b", kind: "gp3", sizeGiB: 10, uuid: "00000000-0000-4000-8000-000000000000" };
    const addDisk = ({ world }: ModelledCloud) =>
      world.apply([CloudDiskOrdered.of("disk-1", { owner: "shop", node: "n2", sizeGiB: 10 }), CloudDiskMade.of("disk-1", made)]);
    expect(tries({ zones: ["a", "c"], sizes: ["s", "m"] }, addDisk)).toEqual(["b", "b"]);
  });
});

const onSpot = <V extends Vendor>(vendor: V): V => ({ ...vendor, machine: { ...vendor.machine, spot: true } });

/** The agent a1 falls silent, and a quarter of an hour passes. */
async function loseAgent({ fleet, leader, recordContact }: Awaited<ReturnType<typeof servedFleet>>): Promise<void> {
  recordContact("a1", "lost");
  for (let rounds = 0; rounds < 20; rounds += 1) {
    await settle(fleet, leader, 3);
    await runFences(fleet);
  }
}

describe.each(vendors.slice(1))("at %s, with healing off", (_name, vendorOf, zones) => {
  it("an agent whose spot machine is deleted after the notice gets a new one", async () => {
    const served = await servedFleet(onSpot(vendorOf(1)), zones);
    const { fleet, agent } = served;
    const stamp = { epoch: { generation: 1, index: fleet.world.index }, boot: "first", sequence: 2 };
    const state = { ...agent()?.report?.state, isReclaimed: true };
    fleet.submitAs({ type: "ReportAgent", id: "a1", stamp, state }, { role: "agent", name: "a1" });
    expect(agent()?.duty).toBe("draining");
    fleet.vendor.destroy("a1");
    await loseAgent(served);
    expect([fleet.joinAgent("a1", 2), agent()?.duty]).toEqual([true, "on-duty"]);
  });

  it("a silent agent whose spot machine still runs keeps it", async () => {
    const served = await servedFleet(onSpot(vendorOf(1)), zones);
    await loseAgent(served);
    expect(served.fleet.rowOf("a1")).toMatchObject({ attempt: 1, state: "enrolled", spot: true });
  });
});

describe("a machine that Google has stopped", () => {
  async function preempt(isSpot: boolean, hasVolume = false) {
    const vendor = gcp(1);
    const served = await servedFleet(isSpot ? onSpot(vendor) : vendor, ["europe-west1-b"]);
    if (hasVolume) served.addVolume("a1");
    vendor.crash(served.fleet.rowOf("a1")?.id ?? "");
    await loseAgent(served);
    expect(nodesAt(vendor)).toEqual(["a1", "n1", "n2", "n3"]);
    return served.fleet.rowOf("a1")?.attempt;
  }

  it("is deleted and replaced if it is a spot machine", async () => expect(await preempt(true)).toBe(2));
  it("stays if it is none", async () => expect(await preempt(false)).toBe(1));
  it("stays if it has the only copy of a volume", async () => expect(await preempt(true, true)).toBe(1));
});
