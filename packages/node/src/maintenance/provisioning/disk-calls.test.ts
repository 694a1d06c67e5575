import type { Disks } from "@aether/cloud/internal/contract/disks";
import type { CloudError, InstanceId } from "@aether/cloud/internal/contract/provider";
import { isMounted } from "@aether/core/internal/storage/cloud-disk/state";
import { VolumeDeleted, VolumeGrown } from "@aether/core/internal/storage/volume/events";
import * as Effect from "effect/Effect";
import { describe, expect, it } from "vitest";
import { diskFleet, volume } from "./testing/disk-fleet.ts";
import { hetzner } from "./testing/vendors.ts";

const gib = 2 ** 30;
const lostAnswer: CloudError = { _tag: "Transient", maybeApplied: true, provider: "hetzner", op: "detach", message: "timeout" };

async function mountedDisk(wrap?: (disks: Disks) => Disks) {
  const vendor = hetzner(1);
  const stage = await diskFleet(vendor, "fsn1", wrap);
  const isMountedOn = (node: string): boolean => {
    const row = stage.row();
    return row?.node === node && isMounted(row);
  };
  stage.order();
  await stage.pass(30, () => isMountedOn("a1"));
  expect(isMountedOn("a1"), JSON.stringify(stage.row())).toBe(true);
  return { ...stage, vendor, isMountedOn, holders: async () => (await stage.listed()).map(({ machine }) => machine) };
}

describe("a cloud disk", () => {
  it("is made with its labels and formatted once, and moves only after its node has released it", async () => {
    const { guests, listed, assign, pass, machineOf, holders, isMountedOn } = await mountedDisk();
    expect(await listed()).toMatchObject([{ sizeGiB: 10, labels: { "aether-disk": "disk-0001", "aether-owner": "shop" } }]);

    guests.silent.add("a1");
    assign("a2");
    await pass(600);
    expect(await holders()).toEqual([machineOf("a1")]);

    guests.silent.clear();
    await pass(30, () => isMountedOn("a2"));
    expect(await holders()).toEqual([machineOf("a2")]);
    expect(guests.steps).toEqual(["a1 formatted", "a1 mounted", "a1 released", "a2 mounted"]);
  });

  it("does not lose its new machine to a detach that arrives late", async () => {
    const late: (() => Promise<unknown>)[] = [];
    const stage = await mountedDisk((disks) => ({
      ...disks,
      detach: (ref, machine) =>
        Effect.suspend(() => {
          if (late.length > 0) return disks.detach(ref, machine);
          // As at Hetzner, the request takes the disk from whichever machine has it by then.
          late.push(() =>
            Effect.runPromise(Effect.flatMap(disks.get(ref), (found) => disks.detach(ref, found.machine ?? machine))),
          );
          return Effect.fail(lostAnswer);
        }),
    }));
    stage.assign("a2");
    await stage.pass(10, () => late.length > 0);
    await stage.pass(stage.disks.lateDetachMs / 1_000 - 10);
    await late[0]?.();
    await stage.pass(60, () => stage.isMountedOn("a2"));
    expect(await stage.holders()).toEqual([stage.machineOf("a2")]);
  });

  it("waits out a detach that the last leader may have sent", async () => {
    const { assign, pass, row, changeLeader, disks, isMountedOn } = await mountedDisk();
    assign("a2");
    await pass(10, () => row()?.attachment?.phase === "detaching");
    await changeLeader();
    await pass(disks.lateDetachMs / 1_000 - 2);
    expect(row()?.attachment).toMatchObject({ node: "a1", phase: "detaching" });
    await pass(30, () => isMountedOn("a2"));
    expect(isMountedOn("a2")).toBe(true);
  });

  it("is asked back from another of the cluster's machines, which the log does not know to have it", async () => {
    const { guests, disks, row, pass, machineOf, holders, isMountedOn } = await mountedDisk();
    const ref = row()?.made?.ref ?? "";
    await Effect.runPromise(disks.detach(ref, machineOf("a1") as InstanceId));
    await Effect.runPromise(disks.attach(ref, machineOf("a2") as InstanceId));
    guests.lacksDevice = true;
    await pass(120, () => guests.steps.includes("a2 released"));
    guests.lacksDevice = false;
    await pass(60, () => isMountedOn("a1"));
    expect(guests.steps.slice(2)).toEqual(["a1 missing", "a1 released", "a2 released", "a1 mounted"]);
    expect(await holders()).toEqual([machineOf("a1")]);
  });

  it("changes one machine with one call at a time", async () => {
    let running = 0;
    let most = 0;
    const stage = await mountedDisk((disks) => ({
      ...disks,
      attach: (ref, machine) =>
        Effect.acquireUseRelease(
          Effect.sync(() => (most = Math.max(most, ++running))),
          () => disks.attach(ref, machine),
          () => Effect.sync(() => running--),
        ),
    }));
    for (const number of [2, 3, 4]) stage.order(`disk-000${number}`, `other${number}.0.data`);
    await stage.pass(30);
    expect(await stage.holders()).toEqual(Array.from({ length: 4 }, () => stage.machineOf("a1")));
    expect(most).toBe(1);
  });

  it("grows once when it fills, and with a volume's stated size", async () => {
    const { guests, pass, listed, write } = await mountedDisk();
    guests.usage = { ...guests.usage, usedBytes: 8.5 * gib };
    await pass(30);
    expect(await listed()).toMatchObject([{ sizeGiB: 15 }]);
    write(VolumeGrown.of(volume, { sizeBytes: 40 * gib }));
    await pass(30);
    expect(await listed()).toMatchObject([{ sizeGiB: 50 }]);
  });

  it("has, and records, all of the size that the vendor bills", async () => {
    const { guests, pass, listed, row } = await mountedDisk((disks) => ({ ...disks, roundUp: (size) => (size <= 16 ? 16 : 32) }));
    expect(await listed()).toMatchObject([{ sizeGiB: 16 }]);
    guests.usage = { ...guests.usage, usedBytes: 13 * gib };
    await pass(30);
    expect([...(await listed()), row()?.made]).toMatchObject([{ sizeGiB: 32 }, { sizeGiB: 32 }]);
  });

  it("outlives its last volume until its node has seen that it holds no file", async () => {
    const { guests, pass, listed, write, row } = await mountedDisk();
    write(VolumeDeleted.of(volume, {}));
    await pass(600);
    expect(await listed()).toHaveLength(1);
    guests.usage = { ...guests.usage, isEmpty: true };
    await pass(30);
    expect(await listed()).toEqual([]);
    expect(row()).toBeUndefined();
  });

  it("counts as lost only when the vendor has lacked it for a minute", async () => {
    const { disks, row, pass, assign } = await mountedDisk();
    const ref = row()?.made?.ref ?? "";
    assign("a2");
    await pass(30, () => row()?.attachment?.node === "a2");
    await Effect.runPromise(disks.delete(ref));
    await pass(50);
    expect(row()).toMatchObject({ state: "kept", fault: expect.stringContaining("not found") });
    await pass(300);
    expect(row()?.state).toBe("lost");
  });
});
