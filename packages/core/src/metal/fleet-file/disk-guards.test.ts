/** `protect` and `keep` spare a disk in each spelling that Linux shows for it, or nothing is written. */
import { describe, expect, it } from "vitest";
import * as Schema from "effect/Schema";
import { planAround, planDisks, resolveRootDisk } from "../objects/disks.ts";
import { defaultDiskPolicy, diskPolicy, type DiskPolicy } from "../objects/objects.ts";
import { fileKeyOf } from "../objects/keys.ts";
import type { DiskHints } from "../objects/traits.ts";
import type { Disk } from "../hardware/inventory.ts";
import { aDisk } from "../hardware/testing/inventories.ts";
import { faultsIn } from "./testing/files.ts";

const path = "/dev/disk/by-path/pci-0000:00:1f.2";
const wwns = (wwn: string, more = "") => ({ wwn, wwnWithExtension: wwn + more, wwnVendorExtension: more && `0x${more}` });
const root = aDisk({ serial: "ROOT", byPath: `${path}-ata-1` });
const disks = {
  sata: aDisk({
    name: "/dev/sdb",
    model: "WDC WD40EFRX-68N",
    serial: "WD-WCC7 Z9",
    hctl: "1:0:0:0",
    byPath: `${path}-ata-2`,
    ...wwns("0x5000c500a1b2c3d4"),
  }),
  raid: aDisk({
    name: "/dev/sdba",
    transport: "scsi",
    serial: "00aa",
    byPath: `${path}-scsi-0:2:1:0`,
    ...wwns("0x6d0946606f6a1e00", "2a5b7c8d9e0f1122"),
  }),
  nvme: aDisk({
    name: "/dev/nvme1n1",
    transport: "nvme",
    serial: "S4EWNX0R",
    byPath: "/dev/disk/by-path/pci-0000:03:00.0-nvme-1",
    ...wwns("eui.0025385b01234567"),
  }),
  virtio: aDisk({ name: "/dev/vda", transport: "virtio", serial: "data-1", byPath: "/dev/disk/by-path/pci-0000:00:05.0" }),
};
const all = [root, ...Object.values(disks)];

const wiping = {
  ...defaultDiskPolicy,
  root: { serial: "ROOT" },
  wipe: { root: "metadata", others: "erase", disks: [] },
} as const;
const policies = (hints: DiskHints): readonly DiskPolicy[] => [
  { ...wiping, protect: [hints] },
  { ...wiping, wipe: { ...wiping.wipe, disks: [{ match: hints, wipe: "keep" }] } },
];
function files(hints: DiskHints): readonly string[] {
  const table = `{ ${Object.entries(hints)
    .map(([key, value]) => `${fileKeyOf(key)} = ${JSON.stringify(value)}`)
    .join(", ")} }`;
  return [`protect = [${table}]`, `wipe.disks = [{ match = ${table}, wipe = "keep" }]`].map(
    (line) => `[disk_policies.p]\n${line}`,
  );
}
/** The names of the disks that are not wiped, or the fault. */
function spared(policy: DiskPolicy, present: readonly Disk[] = all) {
  const plan = planDisks(policy, present);
  return "fault" in plan
    ? plan.message
    : present.filter((one) => !plan.wipes.some(({ disk }) => disk === one)).map(({ name }) => name);
}

describe("a guard is understood", () => {
  it.each<[keyof typeof disks, DiskHints]>([
    ["sata", { name: "sdb" }],
    ["sata", { name: "/dev/sdb1" }],
    ["sata", { name: "/sys/block/sdb" }],
    ["sata", { name: "<or> sdx <or> sdb" }],
    ["sata", { name: "<glob> sd[b-c]" }],
    ["sata", { name: "/dev/disk/by-id/ata-WDC_WD40EFRX-68N32N0_WD-WCC7_Z9" }],
    ["sata", { name: "s== ata-WDC_WD40EFRX-68N32N0_WD-WCC7_Z9-part2" }],
    ["sata", { name: "/dev/disk/by-id/scsi-SATA_WDC_WD40EFRX-68N_WD-WCC7_Z9" }],
    ["sata", { name: "/dev/disk/by-id/wwn-0x5000c500a1b2c3d4" }],
    ["sata", { name: "/dev/disk/by-id/scsi-35000c500a1b2c3d4-part1" }],
    ["sata", { name: `${path}-ata-2` }],
    ["sata", { serial: "WDC_WD40EFRX-68N32N0_WD-WCC7_Z9" }],
    ["sata", { serial: "WD-WCC7_Z9" }],
    ["sata", { wwn: "naa.5000c500a1b2c3d4" }],
    ["sata", { wwn: "5000C500A1B2C3D4" }],
    ["sata", { wwn: "5 000c50 0a1b2c3d4" }],
    ["sata", { wwn: "<glob> naa.5000c5*" }],
    ["sata", { wwn: "t10.ATA     WDC WD40EFRX-68N32N0     WD-WCC7 Z9" }],
    ["sata", { byPath: "pci-0000:00:1f.2-ata-2.0" }],
    ["sata", { byPath: `${path}-ata-2-part1` }],
    ["sata", { byPath: "<glob> pci-*-ata-2" }],
    ["sata", { model: "WDC_WD40EFRX-68N32N0" }],
    ["sata", { model: "<in> WD40EFRX-68N32N0" }],
    ["sata", { hctl: "[1:0:0:0]", transport: "ata" }],
    ["raid", { wwn: "0x6d0946606f6a1e002a5b7c8d9e0f1122" }],
    ["raid", { wwnWithExtension: "naa.6d0946606f6a1e002a5b7c8d9e0f1122" }],
    ["raid", { wwnVendorExtension: "2a5b7c8d9e0f1122" }],
    ["raid", { name: "/dev/mapper/36d0946606f6a1e002a5b7c8d9e0f1122" }],
    ["nvme", { name: "nvme1n1p2" }],
    ["nvme", { name: "/dev/nvme1" }],
    ["nvme", { name: "/dev/disk/by-id/nvme-eui.0025385b01234567" }],
    ["nvme", { name: "/dev/disk/by-id/nvme-Samsung_SSD_970_S4EWNX0R_1" }],
    ["nvme", { wwn: "0x0025385b01234567" }],
    ["virtio", { name: "/dev/disk/by-id/virtio-data-1" }],
    ["virtio", { byPath: "/dev/disk/by-path/virtio-pci-0000:00:05.0" }],
  ])("for the %s disk as %j", (name, hints) => {
    expect(files(hints).flatMap(faultsIn)).toEqual([]);
    for (const policy of policies(hints)) expect(spared(policy)).toEqual([disks[name].name]);
  });

  it("and spares nothing on a machine without that disk", () => {
    for (const hints of [
      { name: "/dev/disk/by-id/ata-OTHER_X1" },
      { wwn: "naa.5000c500ffffffff" },
      { serial: "X" },
      { name: "sdq" },
    ])
      for (const policy of policies(hints)) expect(spared(policy)).toEqual([]);
  });

  it("for the root disk, and the disk of a system that is to be wiped", () => {
    const policy = { ...wiping, protect: [{ name: "ata-QEMU_HARDDISK_ROOT" }] };
    expect(spared(policy)).toContain("it is protected");
    expect(planAround(policy, { id: "serial:ROOT", disk: root }, all)).toHaveProperty("fault");
  });
});

describe("a guard that names no disk of an inventory", () => {
  it.each<DiskHints>([
    { name: "/dev/disk/by-uuid/0b5e7c3a-11aa-4e0c-9f00-5d1c2b3a4f55" },
    { name: "/dev/disk/by-label/data" },
    { name: "/dev/md0" },
    { name: "/dev/mapper/vg-data" },
    { name: "/srv" },
    { name: "<or> sdb <or> /dev/sg1" },
    { name: "/dev/disk/by-id/usb-WD_Elements_575836-0:0" },
    { name: "/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_drive-scsi1" },
    { name: "<glob> /dev/disk/by-id/ata-WDC*" },
    { name: "<in> ata-WDC" },
    { serial: "UUID=0b5e7c3a" },
    { wwn: "0x5000c500" },
    { byPath: "slot 2" },
    { hctl: "1:0:0" },
    { transport: "hdd" },
  ])("is refused in a file, and stops a stored policy: %j", (hints) => {
    for (const file of files(hints)) expect(faultsIn(file).join()).toContain("no disk can be recognised by");
    const [protecting = wiping, keeping = wiping] = policies(hints);
    for (const policy of [protecting, keeping]) {
      expect(Schema.is(diskPolicy.schema)(policy)).toBe(true);
      expect(spared(policy)).toContain("no disk can be recognised by");
    }
    expect(resolveRootDisk(protecting, all)).toHaveProperty("fault", "unclear-guard");
  });
});

describe("a disk that does not tell what the guard asks", () => {
  const sas = aDisk({ name: "/dev/sdc", transport: "sas", ...wwns("0x5000c500eeeeeeee") });

  it("is not wiped on a guess", () => {
    for (const hints of [
      { byPath: "/dev/disk/by-path/pci-0000:18:00.0-sas-phy2-lun-0" },
      { serial: "X" },
      { name: "ata-OTHER_X1" },
    ])
      for (const policy of policies(hints)) expect(spared(policy, [root, sas])).toMatch(/may mean \/dev\/sdc/);
  });

  it("is wiped if the guard means another disk, or another hint rules it out", () => {
    for (const policy of policies({ byPath: `${path}-ata-2` }))
      expect(spared(policy, [root, sas, disks.sata])).toEqual(["/dev/sdb"]);
    for (const policy of policies({ serial: "X", rotational: true })) expect(spared(policy, [root, sas])).toEqual([]);
  });
});
