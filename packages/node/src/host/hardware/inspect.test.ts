import { rmSync } from "node:fs";
import { crc32 } from "node:zlib";
import { MachineInventory } from "@aether/core/internal/metal/hardware/inventory";
import * as Schema from "effect/Schema";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Interfaces } from "./nics.ts";
import { readGpt } from "./gpt.ts";
import { inspectHardware } from "./inspect.ts";
import { casesOf, FakeRoot, has } from "./testing/fake-root.ts";

type Files = Record<string, string>;
interface Case {
  readonly files?: Files;
  readonly cards?: Record<string, Files>;
  readonly addresses?: Record<string, string[]>;
  readonly disks?: { name: string; bytes?: number; device: string; files: Files }[];
  readonly processors?: { count: number; lines: string };
  readonly expected: object;
}

const mib = 2 ** 20;
const pci = "pci0000:00/0000:00:14.0";
/** As a member reads it. */
const inspect = async (box: FakeRoot, interfaces: object = {}): Promise<MachineInventory> =>
  Schema.decodeUnknownSync(MachineInventory)(await inspectHardware(box.root, interfaces as Interfaces));

it.each(casesOf<Case>("machines"))(
  "case $id",
  async ({ files = {}, cards = {}, addresses = {}, disks = [], processors, expected }) => {
    const box = new FakeRoot();
    box.put("", files);
    if (processors) box.put("proc", { cpuinfo: `processor\t: 0\n${processors.lines}\n\n`.repeat(processors.count) });
    for (const [at, [name, own]] of Object.entries(cards).entries()) box.addCard(name, `52:54:00:00:00:0${at}`, own);
    for (const disk of disks) box.addDisk(disk.name, disk.bytes ?? mib, disk.device, disk.files);
    const interfaces = Object.entries(addresses).map(([name, list]) => [name, list.map((address) => ({ address }))]);
    expect(await inspect(box, Object.fromEntries(interfaces))).toMatchObject(expected);
  },
);

it("tells sticks, CDs and cards from fixed disks, and leaves out what is no disk", async () => {
  const box = new FakeRoot();
  box.addDisk("sda", mib, `${pci}/usb2/2-1/2-1:1.0/host6/target6:0:0/6:0:0:0`, { removable: "0" });
  box.addDisk("sdb", 0, `${pci}/usb2/2-2/2-2:1.0/host7/target7:0:0/7:0:0:0`);
  box.addDisk("sr0", mib, `${pci}/virtio3/host2/target2:0:1/2:0:1:0`);
  box.addDisk("mmcblk0", mib, `${pci}/mmc_host/mmc0/mmc0:0001`, { "device/type": "MMC", "device/serial": "0x1a2b" });
  box.addDisk("mmcblk0boot0", mib, `${pci}/mmc_host/mmc0/mmc0:0001`);
  box.addDisk("nvme0c0n1", mib, `${pci}/nvme/nvme0`, { hidden: "1" });
  box.put("sys/block/loop0", { size: "2048" });
  rmSync(box.at("dev/sr0"));
  expect((await inspect(box)).disks).toMatchObject([
    { name: "/dev/mmcblk0", transport: "mmc", removable: false, serial: "0x1a2b", content: { state: "empty" } },
    { transport: "usb", removable: true, byPath: "/dev/disk/by-path/pci-0000:00:14.0-usb-0:1:1.0-scsi-0:0:0:0" },
    {
      transport: "scsi",
      readOnly: true,
      byPath: "/dev/disk/by-path/pci-0000:00:14.0-scsi-0:0:1:0",
      content: { state: "unknown" },
    },
  ]);
});

it("gives bonded cards their permanent addresses, and keeps firmware's texts plain", async () => {
  const box = new FakeRoot();
  box.addCard("eth0", "52:54:00:00:00:01", { speed: "-1" });
  box.addCard("eth1", "52:54:00:00:00:01", { "bonding_slave/perm_hwaddr": "52:54:00:00:00:02" });
  box.addCard("wlan0", "52:54:00:00:00:03", { "phy80211/name": "phy0" });
  box.put("sys/class/net/bond0", { address: "52:54:00:00:00:01", type: "1" });
  box.put("sys/class/dmi/id", { product_name: `\u001b[2Jbox\n${"x".repeat(5_000)}`, product_serial: "To Be Filled By O.E.M." });
  const facts = await inspect(box, { "bond0.7": [{ address: "192.0.2.7", mac: "52:54:00:00:00:01" }] });
  expect(facts.identity).toEqual({ uuid: null, serial: null, macs: ["52:54:00:00:00:01", "52:54:00:00:00:02"] });
  expect(facts.nics).toMatchObject([{ speedMbps: null, addresses: ["192.0.2.7"] }, { addresses: [] }]);
  expect(facts.dmi.product).toMatch(/^\[2Jbox x+$/);
});

it("takes a BMC's USB network for no card, unless the machine has no other", async () => {
  const box = new FakeRoot();
  const add = (name: string, mac: string, driver: string): void => {
    box.addCard(name, mac);
    box.link(`sys/class/net/${name}/device/driver`, `sys/bus/usb/drivers/${driver}`);
  };
  const names = async () => (await inspect(box)).nics.map(({ name }) => name);
  add("usb0", "be:3a:f2:b6:05:9f", "rndis_host");
  expect(await names()).toEqual(["usb0"]);
  add("usb1", "02:00:00:00:00:01", "cdc_ncm");
  add("usb2", "00:e0:4c:00:00:01", "cdc_ncm");
  expect(await names()).toEqual(["usb2"]);
});

it("counts the memory modules of SMBIOS, or else what the kernel has", async () => {
  const box = new FakeRoot();
  box.put("proc", { meminfo: "MemTotal:        1000 kB\n" });
  expect((await inspect(box)).memoryBytes).toBe(1_024_000);
  const module = (array: string, size: string, extended = "00000000"): string =>
    `11200000${array}000000000000${size}${"00".repeat(14)}${extended}41000000`.slice(0, -2);
  // System memory, a flash array, 8 GiB, 64 GiB, an empty slot, and flash.
  const table = [
    "1006010003030000",
    "1006020003050000",
    module("0100", "0020"),
    module("0100", "ff7f", "00000100"),
    module("0100", "0000"),
    module("0200", "0800"),
  ];
  box.put("sys/firmware/dmi/tables", { DMI: Buffer.from(table.join(""), "hex") });
  expect((await inspect(box)).memoryBytes).toBe(72 * 2 ** 30);
  await fc.assert(
    fc.property(fc.nat(150), fc.nat(255), fc.nat(160), async (at, value, length) => {
      box.put("sys/firmware/dmi/tables", {
        DMI: Buffer.from(table.join(""), "hex")
          .fill(value, at, at + 1)
          .subarray(0, length),
      });
      await inspect(box);
    }),
    { seed: 1, numRuns: 60 },
  );
});

describe.skipIf(!has("sfdisk", "mke2fs", "mkfs.vfat", "mkswap"))("what a disk holds", () => {
  const contentAfter = async (...commands: (readonly [string, string?])[]) => {
    const box = new FakeRoot();
    box.addDisk("vda", 8 * mib, `${pci}/virtio1`);
    for (const [command, input] of commands) box.tool(command.split(" "), input);
    return (await inspect(box)).disks[0];
  };
  const uuid = "01234567-89ab-4def-8123-456789abcdef";
  const gpt = ["sfdisk -q dev/vda", `label: gpt\nlabel-id: ${uuid}\nsize=3M\nname="späre"\n`] as const;
  const home = [`mke2fs -qF -t ext4 -L home -E offset=${mib} dev/vda 3M`] as const;

  it("is read from either table, and from the backup of a GPT", async () => {
    const signatures = [
      { partition: 0, type: "gpt", label: uuid },
      { partition: 1, type: "ext4", label: "home" },
      { partition: 2, type: "", label: "späre" },
    ];
    expect((await contentAfter(gpt, home))?.content).toEqual({ state: "data", table: "gpt", signatures });
    expect((await contentAfter(gpt, home, ["dd of=dev/vda conv=notrunc", "\0".repeat(2_048)]))?.content.signatures).toEqual(
      signatures,
    );
    expect((await contentAfter(["sfdisk -q dev/vda", "size=3M\n"], home))?.content).toMatchObject({
      table: "mbr",
      signatures: [signatures[1]],
    });
  });

  it("is not read from the backup of a GPT that an image with an MBR has overwritten", async () => {
    const image = [
      ["truncate -s 4M image"],
      ["sfdisk -q image", "start=2048\n"],
      ["dd if=image of=dev/vda conv=notrunc"],
    ] as const;
    expect((await contentAfter(gpt, ...image, home))?.content).toMatchObject({ table: "mbr", signatures: [{ label: "home" }] });
  });

  it("is data also without a table or a known signature", async () => {
    expect((await contentAfter(["mkswap -L s dev/vda"]))?.content.signatures).toEqual([
      { partition: 0, type: "swap", label: "s" },
    ]);
    expect((await contentAfter(["dd of=dev/vda conv=notrunc seek=9", "x"]))?.content).toEqual({
      state: "data",
      table: null,
      signatures: [],
    });
    expect(await contentAfter(["mkfs.vfat -n AETHER-INST dev/vda"])).toMatchObject({
      bootMedium: true,
      content: { table: null },
    });
  });
});

it("no GPT header makes the reader throw, or ask for much", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 20, maxLength: 20 }), fc.nat(600), async (fields, count) => {
      const disk = Buffer.alloc(2_048, fields);
      const header = disk.subarray(512, 604).fill(0);
      header.write("EFI PART");
      header.set(count % 2 === 0 ? fields : [2, 0, 0, 0, 0, 0, 0, 0, count % 9, 0, 0, 0, 128], 72);
      header.writeUInt32LE(crc32(disk.subarray(1_024, 1_024 + (count % 9) * 128)), 88);
      header.writeUInt32LE(crc32(header), 16);
      const table = await readGpt(
        async (at, bytes) => (expect(bytes).toBeLessThanOrEqual(mib), disk.subarray(at, at + bytes)),
        512,
      );
      for (const { start, bytes } of table?.partitions ?? []) expect(Number.isSafeInteger(start + bytes)).toBe(true);
    }),
    { seed: 1, numRuns: 200 },
  );
});
