import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { describe, expect, it, onTestFinished } from "vitest";
import type { BootOrder } from "@aether/core/internal/fencing/power/events";
import { powers } from "@aether/core/internal/fencing/power/state";
import { noPauses } from "../bmc/testing/fake-device.ts";
import { bootOnce } from "./boot-once.ts";
import { openIpmi } from "../devices/ipmi/ipmitool.ts";
import { startIpmiSim } from "../devices/ipmi/testing/ipmi-sim.ts";
import { openRedfish } from "../devices/redfish/system.ts";
import { FakeRedfish, refusal, systemPath, type Faults } from "../devices/redfish/testing/fake-redfish.ts";
import { Rack } from "./testing/rack.ts";

const cases: {
  boots: { id: string; order: BootOrder; expected: string[]; afterSuccess?: string[] }[];
  bootModes: { id: string; has: string; changesToUefi: boolean }[];
} = JSON.parse(readFileSync(new URL("../../../../../fixtures/cases/machines/bmc.json", import.meta.url), "utf8"));

const never = new AbortController().signal;
const iso = { from: "image", image: "https://images.example/aether.ISO" } as const;
const cd = `${systemPath}/VirtualMedia/CD1`;

async function serve(faults?: Faults) {
  const bmc = await new FakeRedfish(faults).listen();
  const power = await openRedfish({ type: "redfish", ...bmc.access }, bmc.resolveSecret, never, noPauses);
  onTestFinished(() => power.close().then(() => bmc.close()));
  return { bmc, power, boot: (order: BootOrder) => bootOnce(power, order, () => power.read()) };
}

describe("a boot by Redfish", () => {
  it.each(cases.boots)("$id", async ({ order, expected, afterSuccess = [] }) => {
    const { bmc, boot } = await serve();
    expect((await boot(order)).power).toBe("on");
    await boot({ from: "eject" });
    expect(bmc.orders).toEqual([...expected, ...afterSuccess]);
  });

  it.each(cases.bootModes)("$id: from the mode $has", async ({ has, changesToUefi }) => {
    const { bmc, boot } = await serve();
    bmc.resource(systemPath)["Boot"] = { BootSourceOverrideMode: has };
    await boot({ from: "pxe" });
    expect(bmc.orders[1]).toBe(changesToUefi ? "Once Pxe UEFI" : "Once Pxe");
  });

  it("takes a disk image as a USB stick, and ejects what the drive held", async () => {
    const { bmc, boot } = await serve();
    for (const name of ["old", "new"]) await boot({ from: "image", image: `http://images.example/${name}.img` });
    expect(bmc.orders.slice(4)).toEqual([
      "ForceOff",
      "eject Floppy1",
      "insert Floppy1 http://images.example/new.img",
      "Once Usb",
      "On",
    ]);
  });

  it("finds the drives at the manager, and patches one that has no actions", async () => {
    const { bmc, boot } = await serve();
    const system = bmc.resource(systemPath);
    const manager = "/redfish/v1/Managers/1";
    bmc.resource(manager)["VirtualMedia"] = system["VirtualMedia"];
    Object.assign(system, { VirtualMedia: undefined, Links: { ManagedBy: [{ "@odata.id": manager }] } });
    bmc.resource(cd)["Actions"] = undefined;
    await boot(iso);
    expect(bmc.calls.find(({ method }) => method === "PATCH")?.body).toEqual({
      Image: iso.image,
      Inserted: true,
      WriteProtected: true,
    });
  });

  it("names the protocol to a service that demands it", async () => {
    const { bmc, boot } = await serve();
    bmc.intercept = ({ path, body }) =>
      path.endsWith("InsertMedia") && !JSON.stringify(body).includes('"HTTPS"')
        ? refusal(400, "ActionParameterMissing", "The action requires the parameter TransferProtocolType")
        : undefined;
    await boot(iso);
    expect(bmc.resource(cd)["Image"]).toBe(iso.image);
  });

  it("believes the drive, not the answer to the order", async () => {
    const { power } = await serve({ ignoresOrders: true });
    await expect(power.boot?.media?.insert(iso.image)).rejects.toThrow("the image is not inserted");
  });
});

it.skipIf(spawnSync("sh", ["-c", "command -v ipmitool && command -v ipmi_sim"]).status !== 0)(
  "P4 by IPMI, which has no virtual media",
  async () => {
    const { host, port, orders } = await startIpmiSim("fence", "secret");
    const level = { type: "ipmi", host, port, user: "fence", password: "${secrets:bmc}", cipher: 3 } as const;
    const power = await openIpmi(level, async () => "secret", never);
    await expect(bootOnce(power, iso, () => power.read())).rejects.toThrow("no virtual media");
    await bootOnce(power, { from: "pxe" }, () => power.read());
    expect([...new Set(orders())]).toEqual(["power 0", "boot", "power 1"]);
  },
);

it("the leader orders a boot once, and not at all through a switch that cannot choose the device", async () => {
  const rack = await Rack.withDatabase();
  const request = async () => {
    rack.must("RequestBoot", "a2", { boot: { from: "pxe" } });
    await rack.pass(3_000);
    return rack.world.get(powers, "a2")?.row;
  };
  expect(await request()).toMatchObject({ state: "failed", evidence: expect.stringContaining("cannot choose the boot device") });
  expect(rack.orders).toEqual([]);
  rack.faults = { boot: { once: async (device) => void rack.orders.push(device) } };
  expect(await request()).toMatchObject({ state: "done" });
  expect(rack.orders).toEqual(["a2 off", "pxe", "a2 on"]);
});
