/** Fences, power and boots against every profile of the fake, evaluated by what the server does. */
import { describe, expect, it, onTestFinished } from "vitest";
import type { BootOrder } from "@aether/core/internal/fencing/power/events";
import { noPauses } from "../../bmc/testing/fake-device.ts";
import { bootOnce } from "../../fence/boot-once.ts";
import { fenceWith, proof } from "../../fence/testing/fence-with.ts";
import { openRedfish } from "./system.ts";
import { FakeRedfish, refusal, systemPath, type Faults } from "./testing/fake-redfish.ts";
import { applyProfile, profiles } from "./testing/profiles.ts";

const image = (name: string) => ({ from: "image", image: `https://images.example/${name}` }) as const;

/** Only the client's pauses move the BMC's clock. */
async function serve(profile: string, faults?: Faults) {
  const bmc = await applyProfile(new FakeRedfish(faults), profile).listen();
  let now = 0;
  bmc.now = () => now;
  const pace = { ...noPauses, sleep: async (ms: number) => void (now += ms) };
  const open = async () => {
    const power = await openRedfish({ type: "redfish", ...bmc.access }, bmc.resolveSecret, new AbortController().signal, pace);
    onTestFinished(() => power.close());
    return power;
  };
  onTestFinished(() => bmc.close());
  const power = await open();
  return { bmc, open, power, boot: (order: BootOrder) => bootOnce(power, order, () => power.read()) };
}

describe.each(Object.keys(profiles))("a BMC with the profile %s", (profile) => {
  it("is fenced, switched on at once afterwards, and reset", async () => {
    const { bmc, open, power } = await serve(profile);
    expect([(await fenceWith(await open())).steps, bmc.sessions.size]).toEqual([proof, 0]);
    for (const action of ["off", "on", "on", "reset"] as const) await power.set(action);
    expect([bmc.orders, bmc.boots]).toEqual([
      ["ForceOff", "On", "ForceRestart"],
      ["Hdd", "Hdd"],
    ]);
  });

  it("boots an image, a second one and the network, each once", async () => {
    const { bmc, power, boot } = await serve(profile);
    const first = image("first.iso");
    const second = image("second.iso");
    for (const order of [first, second, { from: "pxe" } as const]) await boot(order);
    await power.set("reset");
    expect(bmc.boots).toEqual([first.image, second.image, "Pxe", "Hdd"]);
    await boot({ from: "eject" });
    expect(bmc.orders.at(-1)).toMatch(/^eject/);
  });
});

describe("a boot is refused while the server still runs", () => {
  it.each<[string, string, BootOrder, (bmc: FakeRedfish) => unknown]>([
    ["boots only an image named .iso", "idrac8", image("disk.img"), () => undefined],
    ["update its firmware", "idrac8", image("a.iso"), (bmc) => delete bmc.resource("/redfish/v1/Managers/1")["Actions"]],
    ["has no virtual USBStick drive", "cisco", image("disk.img"), () => undefined],
    ["may need a licence", "standard", image("a.iso"), (bmc) => delete bmc.resource(systemPath)["VirtualMedia"]],
    [
      "cannot boot from Pxe, only Hdd",
      "nokia",
      { from: "pxe" },
      (bmc) => (bmc.resource(`${systemPath}/Settings`)["Boot"] = { "BootSourceOverrideTarget@Redfish.AllowableValues": ["Hdd"] }),
    ],
  ])("%s", async (message, profile, order, change) => {
    const { bmc, boot } = await serve(profile);
    change(bmc);
    await expect(boot(order)).rejects.toThrow(message);
    expect(bmc.orders).toEqual([]);
  });
});

describe("a boot fails", () => {
  it("when iDRAC's import fails", async () => {
    const { bmc, boot } = await serve("idrac8");
    const body = { TaskState: "Completed", TaskStatus: "Critical", Messages: [{ Message: "no such attribute" }] };
    bmc.intercept = ({ path }) => (path.includes("/Tasks/") ? { status: 200, body } : undefined);
    await expect(boot(image("a.iso"))).rejects.toThrow("no such attribute");
    expect(bmc.boots).toEqual([]);
  });

  it("with the first drive's answer when all refuse the image", async () => {
    const { bmc, boot } = await serve("cisco");
    bmc.intercept = ({ path }) => (path.endsWith("InsertMedia") ? refusal(400, "ResourceMissingAtURI") : undefined);
    await expect(boot(image("a.iso"))).rejects.toThrow(/VirtualMedia\/0.*ResourceMissingAtURI.*VirtualMedia\/3/);
  });

  it("when On is refused without end", async () => {
    const { bmc, boot } = await serve("idrac10");
    bmc.now = () => 0;
    await expect(boot({ from: "pxe" })).rejects.toThrow("ActionParameterValueConflict");
  });
});

it("an empty ETag is not sent back", async () => {
  const { bmc, boot } = await serve("no-etag");
  const body = bmc.resource(systemPath);
  bmc.intercept = ({ method, path }) =>
    method === "GET" && path === systemPath ? { status: 200, headers: { ETag: "" }, body } : undefined;
  await boot({ from: "pxe" });
  expect(bmc.calls.filter(({ method }) => method === "PATCH")).toHaveLength(1);
});

describe("a fence", () => {
  it("waits for a server that reads On for 50 s after the order", async () => {
    expect((await fenceWith((await serve("standard", { lag: 50 })).power)).steps).toEqual(proof);
  });

  it("repeats a first reading that ends in 500", async () => {
    const { bmc, power } = await serve("standard");
    bmc.intercept = () => (bmc.calls.length === 5 ? { status: 500 } : undefined);
    expect((await fenceWith(power)).steps).toEqual(proof);
  });

  it.each([
    ["before", 0],
    ["after", 1],
  ])("reads on through errors %s the first Off", async (_when, good) => {
    const { bmc, power } = await serve("standard");
    let readings = 0;
    bmc.intercept = ({ path }) =>
      path === systemPath && bmc.orders.length > 0 && ++readings > good && readings < 12 ? "drop" : undefined;
    expect((await fenceWith(power)).steps).toEqual(proof);
  });

  it.each([0, 1])("fails with the BMC's error when only %i readings succeed", async (good) => {
    const { bmc, power } = await serve("standard");
    let readings = 0;
    bmc.intercept = ({ path }) =>
      path === systemPath && bmc.orders.length > 0 && ++readings > good ? { status: 404 } : undefined;
    const { steps, evidence } = await fenceWith(power);
    expect([steps.at(-1), evidence]).toEqual(["FailFenceLevel", expect.stringContaining("with 404")]);
  });

  it("does not repeat a password that is refused after the order", async () => {
    const { bmc, power } = await serve("standard");
    bmc.intercept = () => (bmc.orders.length > 0 ? refusal(401, "NoValidSession") : undefined);
    expect((await fenceWith(power)).evidence).toContain("check the password");
    expect(bmc.calls.filter(({ headers }) => "authorization" in headers)).toHaveLength(1);
  });
});
