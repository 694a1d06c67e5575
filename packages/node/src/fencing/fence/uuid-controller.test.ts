import { showFenceLevels } from "@aether/core/internal/fencing/fence/show";
import { expect, it, onTestFinished, vi } from "vitest";
import { noPauses } from "../bmc/testing/fake-device.ts";
import type { PowerReading } from "../devices/fence-device.ts";
import { openRedfish } from "../devices/redfish/system.ts";
import { FakeRedfish, systemPath } from "../devices/redfish/testing/fake-redfish.ts";
import { withHostCheck } from "./host-check.ts";
import { bmc as declared, Rack } from "./testing/rack.ts";

const systemUuid = "4c4c4544-0042-3510-8052-b4c04f385931";

async function rackOf(nodes: readonly string[]): Promise<Rack> {
  const rack = new Rack(...nodes);
  for (const node of nodes) rack.reportAgent(node, { level: 8, systemUuid });
  await rack.pass();
  return rack;
}

it.each([
  [systemUuid.toUpperCase(), []],
  ["4c4c4544-0042-3510-8052-b4c04f385932", [{ uuid: "other" }]],
  [undefined, [{ uuid: "missing" }]],
])("reads the UUID %s from a Redfish service, and keeps no session", async (named, events) => {
  const bmc = await new FakeRedfish().listen();
  onTestFinished(() => bmc.close());
  bmc.resource(systemPath)["UUID"] = named;
  const rack = await rackOf(["a1"]);
  const device = await openRedfish({ type: "redfish", ...bmc.access }, bmc.resolveSecret, new AbortController().signal, noPauses);
  const closed = Promise.withResolvers<void>();
  rack.faults = { ...withHostCheck(device, "a1", systemUuid), close: () => device.close().then(closed.resolve) };
  rack.wire("a1");
  await rack.pass(1_000);
  await closed.promise;
  await rack.pass(1_000);
  expect(rack.events("FenceDeviceCompared")).toMatchObject(events);
  expect(showFenceLevels(rack.world, "a1").unverified ?? []).toHaveLength(events.length);
  expect(bmc.calls.map(({ path }) => path)).toContain(systemPath);
  expect(bmc.sessions.size).toBe(0);
});

it("reads a new BMC before the dead ones that wait for their turn", async () => {
  const dead = Array.from({ length: 40 }, (_, n) => `dead${n}`);
  const rack = await rackOf([...dead, "new"]);
  const timeOut = (): Promise<PowerReading> =>
    new Promise((_resolve, reject) => rack.clock.after(15_000, () => reject(new Error("no answer"))));
  rack.faults = { read: timeOut };
  for (const node of dead) rack.wire(node);
  await rack.pass(1_000);
  expect(rack.openSwitches).toBe(8);

  rack.wire("new");
  rack.faultsOf.set("new", { read: async () => ({ power: "on", evidence: "On", isUnverified: true }) });
  await rack.pass(20_000);
  expect(rack.events("FenceDeviceCompared")).toMatchObject([{ id: "new", uuid: "missing" }]);
});

it("tries a wrong password once, and the login again when it has changed", async () => {
  const bmc = await new FakeRedfish().listen();
  onTestFinished(() => bmc.close());
  const refusal = await openRedfish(
    { type: "redfish", ...bmc.access },
    async () => "wrong",
    new AbortController().signal,
    noPauses,
  )
    .then((device) => device.read())
    .catch((error: unknown) => error);
  const rack = await rackOf(["a1"]);
  const read = vi.fn<() => Promise<PowerReading>>().mockRejectedValue(refusal);
  rack.faults = { read };
  rack.wire("a1");
  await rack.pass(1_300_000);
  await rack.contact("a1", "suspected");
  await rack.contact("a1", "reachable");
  expect(read).toHaveBeenCalledTimes(1);
  await rack.order("SetFenceLevels", "a1", { levels: [{ ...declared, url: "https://a1.example.org", user: "other" }] });
  expect(read).toHaveBeenCalledTimes(2);
});
