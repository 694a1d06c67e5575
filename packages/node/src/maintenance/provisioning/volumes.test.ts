import { expect, it } from "vitest";
import { VolumeBound, VolumeUsed } from "@aether/core/internal/storage/volume/events";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { cluster } from "./testing/fleet-world.ts";
import { hetzner, nodesAt, settle, worldOf } from "./testing/vendors.ts";

const confirmVolumes = ["db.0.data"];
const atStake = (node: string) => ({
  rejection: { message: `data is at stake: volume db.0.data is deleted (1 GiB on ${node}, no backup)` },
});

/** Three members and the agent a1, each on a machine of the vendor. */
async function withVolumeOn(node: string) {
  const world = await worldOf(hetzner(1), ["fsn1"]);
  const leader = world.executor(1);
  world.submitAs({ type: "ScaleAgents", id: cluster.name, count: 1 });
  await settle(world, leader, 20);
  world.joinAgent("a1");
  // A lost agent leaves without a receipt.
  world.submitAs({ type: "RecordAgentContact", id: "a1", contact: "lost", names: ["a1"], asOf: world.world.index });
  const bound = VolumeBound.of("db.0.data", { node, driver: "folder", sizeBytes: 2 ** 30, tenant: null });
  world.world.apply([bound, VolumeUsed.of("db.0.data", {})], { at: world.vendor.clock.now(), actor: operator });
  return { world, leader };
}

it.each([
  { type: "ShutDownAgent", id: "a1", force: true, reason: "old" },
  { type: "RevokeAgent", id: "a1" },
  { type: "ShutDownNode", id: "n3", force: true, reason: "old" },
])("$type deletes a machine with a volume only if it names that volume", async (command) => {
  const { world, leader } = await withVolumeOn(command.id);
  expect(world.submitAs(command)).toMatchObject(atStake(command.id));
  expect(world.submitAs({ ...command, confirmVolumes: ["other.0.data"] })).toMatchObject(atStake(command.id));
  await settle(world, leader, 20);
  expect(nodesAt(world.vendor)).toContain(command.id);

  expect(world.submitAs({ ...command, confirmVolumes }).ok).toBe(true);
  // The leader says this once the member is out of the membership.
  if (command.type === "ShutDownNode") world.submitAs({ type: "RecordNodeLeft", id: "n3", member: 3 });
  await settle(world, leader, 20);
  expect(nodesAt(world.vendor)).not.toContain(command.id);
});

it("an agent cannot leave by itself while its machine, which would be deleted, has a volume", async () => {
  const { world, leader } = await withVolumeOn("a1");
  const leave = () => world.submitAs({ type: "LeaveAgent", id: "a1" }, { name: "a1", role: "agent" });
  expect(leave()).toMatchObject({ rejection: { message: expect.stringContaining("volume db.0.data is deleted") } });
  await settle(world, leader, 20);
  expect(nodesAt(world.vendor)).toContain("a1");

  world.submitAs({ type: "DeleteVolume", id: "db.0.data" });
  expect(leave().ok).toBe(true);
});
