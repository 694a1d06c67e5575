import { expect, it, vi } from "vitest";
import type { Runtimes } from "../runtime/list.ts";
import { attachTap } from "../runtime/vlan.ts";
import { probeNeed } from "./needs.ts";

it("a node bids for a volume's instance only with its data, and for its migration only without", async () => {
  const runtimes = { driver: async () => ({ has: async (id: string) => id === "db.0.data" }) } as unknown as Runtimes;
  const needs = [
    "volume:folder:db.0.data",
    "volume:folder:db.1.data",
    "no-volume:folder:db.0.data",
    "no-volume:folder:db.1.data",
  ];
  expect(await Promise.all(needs.map((need) => probeNeed(need, runtimes, () => "", [])))).toEqual([
    null,
    "the data of volume db.1.data is missing",
    "it has other data of the volume db.0.data; delete that there",
    null,
  ]);
});

it("a node that cannot join a tenant's VLAN says why, and starts no machine without it", async ({ onTestFinished }) => {
  onTestFinished(() => void vi.unstubAllEnvs().restoreAllMocks());
  vi.spyOn(process as { getuid: () => number }, "getuid").mockReturnValue(0);
  const lackOf = (need: string, uplink: string) => {
    vi.stubEnv("AETHER_UPLINK", uplink);
    return probeNeed(need, { containerEngine: () => "docker" } as unknown as Runtimes, () => "", []);
  };
  expect(await lackOf("vlan:20:vm", "lo")).toBeNull();
  expect(await lackOf("vlan:20:container", "lo")).toMatch(/VLAN 20 under Docker; install podman/);
  expect(await lackOf("vlan:20:vm", "nowhere0")).toMatch(/no interface nowhere0; correct AETHER_UPLINK/);
  expect(await lackOf("vlan:20:vm", "")).toMatch(/VLAN 20; set AETHER_UPLINK/);
  await expect(attachTap({ id: "vm.0.1", vlan: 20 })).rejects.toThrow(/VLAN 20; set AETHER_UPLINK/);
});
