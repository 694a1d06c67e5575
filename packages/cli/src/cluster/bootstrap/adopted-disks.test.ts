import { locationOfDisk } from "@aether/core/internal/storage/cloud-disk/order";
import { cloudDiskBackup } from "@aether/core/internal/storage/cloud-disk/restore";
import type { CloudDiskRow } from "@aether/core/internal/storage/cloud-disk/state";
import { expect, it } from "vitest";
import { adaptForDrill } from "../backup/drill-volumes.ts";
import { fitDisks, listAdoptedVolumes } from "./adopted-disks.ts";

const id = "disk-0001";
const made = { ref: "7", zone: "fsn1", kind: "volume", sizeGiB: 10, uuid: "" };
const row: CloudDiskRow = {
  owner: "shop",
  node: "n1",
  sizeGiB: 10,
  made,
  isFormatted: true,
  attachment: null,
  state: "kept",
  fault: null,
};
const disk = { noun: "cloud-disk", id, wanted: cloudDiskBackup.wanted(row) };
const storage = { driver: "cloud", location: locationOfDisk(id) };
const volume = { noun: "volume", id: "db.0.data", wanted: { ...storage, node: "n1", used: true } };
const unused = { ...volume, id: "db.1.data", wanted: { ...volume.wanted, used: false } };
const things = [disk, volume, unused];

it("an adopted disk comes back at the vendor's size, with all its volumes", () => {
  const fitted = fitDisks(things, new Map([[id, 15]]), true);
  expect(cloudDiskBackup.restore(id, undefined, fitted[0]?.wanted)).toMatchObject([
    { type: "CloudDiskAdopted", ref: "7", sizeGiB: 15, owner: "shop" },
  ]);
  expect([...listAdoptedVolumes(fitted)]).toEqual(["db.0.data", "db.1.data"]);
});

it("the used volumes of another disk wait for their backups, in folders where the new cluster has no cloud disks", () => {
  expect(fitDisks(things, new Map(), true)).toEqual([volume]);
  expect(fitDisks(things, new Map(), false)).toEqual([
    { ...volume, wanted: { driver: "folder", node: "n1", used: true, formerly: [storage] } },
  ]);
});

it("a restore into the same cluster makes, changes and deletes no disk", () => {
  expect(cloudDiskBackup.restore(id, undefined, disk.wanted)).toEqual([]);
  expect(cloudDiskBackup.restore(id, { ...row, made: { ...made, sizeGiB: 15 } }, disk.wanted)).toEqual([]);
  expect(cloudDiskBackup.restore(id, row, undefined)).toEqual([]);
  expect(cloudDiskBackup.row(disk.wanted, cloudDiskBackup.observed?.(row))).toEqual(row);
});

it("a drill gets no disk, and restores the volumes into folders", () => {
  expect(adaptForDrill([disk, volume])).toMatchObject([{ id: "db.0.data", wanted: { driver: "folder" } }]);
});
