import { expect, it } from "vitest";
import type { Programs } from "../programs.ts";
import { HostWatch } from "./watch.ts";

const rules = ["INPUT", "FORWARD"].map((chain) => `-A ${chain} -i aether0 -m comment --comment aether-network -j ACCEPT`);

it.each([
  { hasIptables: true, processes: 11 },
  { hasIptables: false, processes: 1 },
])("an intact host is repaired once a minute, and watched by few processes: %j", async ({ hasIptables, processes }) => {
  let started = 0;
  const host = {
    read: async (path: string) => (path.endsWith("route") ? "Iface\naether0\t0000700A" : "1"),
    async run() {
      started += 1;
      if (!hasIptables) throw new Error("iptables is not installed");
      return rules.join("\n");
    },
  };
  const watch = new HostWatch(host as unknown as Programs);
  async function countRepairsOfMinute(): Promise<number> {
    let repairs = 0;
    for (let check = 0; check < 12; check++) if (await watch.isRepairDue(["eth0"])) repairs += 1;
    return repairs;
  }
  await countRepairsOfMinute();
  started = 0;
  expect([await countRepairsOfMinute(), started]).toEqual([1, processes]);
  watch.doubt();
  expect(await countRepairsOfMinute()).toBe(2);
});
