/** Three members and the agent a1 at a vendor's fake, with healing off, in steps of one second. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { VolumeBound, VolumeUsed } from "@aether/core/internal/storage/volume/events";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { cluster, type Vendor } from "./fleet-world.ts";
import { hetzner, settle, worldOf } from "./vendors.ts";

export async function servedFleet(vendor: Vendor = hetzner(1), zones: readonly string[] = ["fsn1"]) {
  const fleet = await worldOf(vendor, zones);
  const healAfter = (healAfterMs: number | null) => Object.assign(fleet.settings, { healAfterMs });
  healAfter(null);
  const leader = fleet.executor(1);
  fleet.submitAs({ type: "ScaleAgents", id: cluster.name, count: 1 });
  await settle(fleet, leader, 20);
  fleet.joinAgent("a1");
  await settle(fleet, leader, 2);
  const write = (...events: DomainEvent[]) => fleet.world.apply(events, { at: vendor.clock.now(), actor: operator });
  return {
    fleet,
    leader,
    healAfter,
    write,
    agent: () => fleet.world.get(agents, "a1")?.row,
    addVolume: (node: string) =>
      write(
        VolumeBound.of("db.0.data", { node, driver: "folder", sizeBytes: 2 ** 30, tenant: null }),
        VolumeUsed.of("db.0.data", {}),
      ),
    recordContact: (id: string, contact: string): void => {
      if (id === "a1") fleet.submitAs({ type: "RecordAgentContact", id, contact, names: [id], asOf: fleet.world.index });
      else fleet.submitAs({ type: "RecordContact", id, contact });
    },
    /** Fences are reviewed, but none of their levels runs. */
    pass: async (seconds: number, executor = leader): Promise<void> => {
      const endAt = vendor.clock.now() + seconds * 1_000;
      while (vendor.clock.now() < endAt) {
        await executor.poll();
        await executor.idle();
        fleet.submitAs({ type: "ReviewFences", id: "a1", names: ["a1", "n1", "n2", "n3"] });
        vendor.clock.advance(1_000);
      }
    },
  };
}
