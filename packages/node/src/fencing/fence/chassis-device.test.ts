import { describe, expect, it, onTestFinished } from "vitest";
import { manager } from "@aether/core/internal/fencing/chassis/testing/samples";
import { Market } from "../../workloads/scheduler/testing/market.ts";
import { openEnclosure } from "../chassis/enclosure.ts";
import { FakeOme } from "../chassis/testing/fake-ome.ts";
import { FakeOneView } from "../chassis/testing/fake-oneview.ts";
import { FakeXClarity } from "../chassis/testing/fake-xclarity.ts";
import { noPauses } from "../bmc/testing/fake-device.ts";
import { findBay, chassisFenceDevice } from "./chassis-device.ts";
import { fenceWith, proof } from "./testing/fence-with.ts";

it("a node's labels must name a slot of its own in a known chassis", () => {
  const market = new Market("a1", "a2");
  const bay = () => findBay(market.world, "a1");
  expect(bay).toThrow("aether node label a1 chassis=NAME slot=N");
  market.must("LabelAgent", "a1", { labels: { chassis: "c1", slot: "02" } });
  expect(bay).toThrow("there is no chassis c1");
  market.must("SetChassis", "c1", { manager });
  expect(bay()).toEqual({ manager, slot: 2 });
  market.must("SetFenceLevels", "a1", { levels: [{ type: "chassis" }] });
  expect(() => market.must("RemoveChassis", "c1", { force: false })).toThrow("is a fence level of node a1");
  market.must("LabelAgent", "a2", { labels: { chassis: "c1", slot: "2" } });
  expect(bay).toThrow("the labels of a2 name slot 02");
});

describe.each([
  ["OneView", FakeOneView],
  ["OME-M", FakeOme],
  ["XClarity", FakeXClarity],
])("a slot in %s", (_name, Fake) => {
  async function start() {
    const fake = await new Fake().listen();
    onTestFinished(() => fake.close());
    const open = (slot: number, enclosure = "c1", password = fake.password) =>
      chassisFenceDevice(openEnclosure({ ...fake.manager, enclosure }, password, new AbortController().signal, noPauses), slot);
    return { fake, open };
  }

  it("is fenced, started and reset, in its own enclosure only", async () => {
    const { fake, open } = await start();
    expect((await fenceWith(open(1))).steps).toEqual(proof);
    const power = open(1, "ENC1");
    await power.set("reset");
    await power.set("reset");
    expect(fake.powerOrders).toEqual(["1 off", "1 on", "1 reset"]);
    await power.set("on");
    await power.close();
    expect(fake.sessions.size).toBe(0);
  });

  it("proves nothing when it is empty, out of the manager's reach, or stays on", async () => {
    const { fake, open } = await start();
    fake.tasksEnd = "without effect";
    fake.loseTouch(2);
    for (const slot of [1, 2, 3]) expect((await fenceWith(open(slot))).steps.at(-1)).toBe("FailFenceLevel");
    expect((await fenceWith(open(1, "c9"))).evidence).toBe("there is no enclosure c9; found: c0 = ENC0, c1 = ENC1");
    expect((await fenceWith(open(1, "c1", "wrong"))).evidence).toContain("401; check the password");
    expect(fake.sessions.size).toBe(0);
  });
});
