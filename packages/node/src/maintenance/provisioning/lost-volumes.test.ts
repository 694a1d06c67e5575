import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import { volumesOn } from "@aether/core/internal/cluster/member/removal-risks";
import { levelFor } from "@aether/core/internal/kernel/features";
import { VolumeBackedUp } from "@aether/core/internal/storage/backup/events";
import { describeMissingData } from "@aether/core/internal/storage/backup/unavailable";
import { CloudDiskAdopted, CloudDiskLost } from "@aether/core/internal/storage/cloud-disk/events";
import { locationOfDisk } from "@aether/core/internal/storage/cloud-disk/order";
import { selectVolumes } from "@aether/core/internal/storage/recovery/plan";
import { VolumeBound, VolumeLocated, VolumeRestored, VolumeUsed } from "@aether/core/internal/storage/volume/events";
import { showVolume } from "@aether/core/internal/storage/volume/show";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { expect, it } from "vitest";
import { cluster } from "./testing/fleet-world.ts";
import { servedFleet } from "./testing/served-fleet.ts";
import { settle } from "./testing/vendors.ts";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";

const local = { node: "a1", driver: "folder", sizeBytes: 0, tenant: null } as const;
const disk = "disk-0001";

/** The agent a1 has the used volume db.0.data, an unused one, and one on a cloud disk. */
async function stage(level = levelFor("lostVolumes")) {
  const served = await servedFleet();
  const { fleet, write } = served;
  write(FeatureLevelRaised.of(cluster.name, { from: featureLevelOf(fleet.world), level }));
  served.addVolume("a1");
  write(
    VolumeBound.of("new.0.data", local),
    CloudDiskAdopted.of(disk, { ref: "1", zone: "fsn1", kind: "volume", sizeGiB: 10, uuid: "", owner: "shop" }),
    VolumeBound.of("shop.0.data", { ...local, driver: "cloud" }),
    VolumeLocated.of("shop.0.data", { location: locationOfDisk(disk) }),
    VolumeUsed.of("shop.0.data", {}),
  );
  const shown = () => [...fleet.world.all(volumes)].map((volume) => showVolume(fleet.world, volume, 0));
  return {
    ...served,
    shown,
    losses: () => shown().flatMap(({ id, lost }) => (lost === undefined ? [] : `${id}: ${lost}`)),
    deleteMachine: async (): Promise<void> => {
      fleet.vendor.destroy("a1");
      served.recordContact("a1", "lost");
      await served.pass(40);
    },
    heal: async (): Promise<void> => {
      served.healAfter(10_000);
      await settle(fleet, fleet.executor(1), 20);
      expect(fleet.joinAgent("a1", 2)).toBe(true);
    },
  };
}

it("the data on a deleted machine's own disk stays lost when the node has a new machine, until a restore", async () => {
  const { fleet, write, losses, deleteMachine, heal } = await stage();
  expect(losses()).toEqual([]);
  await deleteMachine();
  await heal();
  expect(losses()).toEqual(["db.0.data: the machine of a1 was deleted"]);
  expect(volumesOn(fleet.world, "a1")).not.toContain("db.0.data");
  write(VolumeRestored.of("db.0.data", { node: "a1" }));
  expect(losses()).toEqual([]);
});

it("a cluster whose members may not know the record writes none", async () => {
  const { losses, deleteMachine } = await stage(levelFor("lostVolumes") - 1);
  await deleteMachine();
  expect(losses()).toEqual([]);
});

it("the advice is a recovery only if there is a backup", async () => {
  const { fleet, write, deleteMachine } = await stage();
  expect(fleet.submitAs(DeclareWorkload.of("db", { spec: specOf() }))).toMatchObject({ ok: true });
  await deleteMachine();
  const advice = () => describeMissingData(fleet.world, "db.0.data").next.command;
  expect(advice()).toBe("aether volume remove db.0.data");
  const backup = { id: "a".repeat(64), at: 1, bytes: 1, consistency: "stopped" } as const;
  write(VolumeBackedUp.of("db.0.data", { location: "/backups", backup }));
  expect(advice()).toBe("aether node recover a1");
});

it("a lost volume is removed at once, although its node does not answer", async () => {
  const { fleet, deleteMachine } = await stage();
  await deleteMachine();
  expect(fleet.submitAs({ type: "DeleteVolume", id: "db.0.data" }).ok).toBe(true);
  expect(fleet.world.get(volumes, "db.0.data")).toBeUndefined();
});

it("a recovery never restores over a cloud disk, and takes only what is lost from a node that answers", async () => {
  const { write, shown, losses, deleteMachine } = await stage();
  const selected = (answers: boolean) => selectVolumes("a1", shown(), answers).volumes.map(({ id }) => id);
  expect(selectVolumes("a1", shown(), true).isNodeBack).toBe(false);
  await deleteMachine();
  expect(selected(false).toSorted()).toEqual(["db.0.data", "new.0.data"]);
  expect(selected(true)).toEqual(["db.0.data"]);
  write(CloudDiskLost.of(disk, {}));
  expect(losses()).toContain("shop.0.data: its cloud disk disk-0001 is gone");
  expect(selected(true).toSorted()).toEqual(["db.0.data", "shop.0.data"]);
});
