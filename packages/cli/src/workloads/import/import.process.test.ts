/** `aether workload import` on exports that qemu-img and tar have made. It needs no cluster. */
import { execFileSync, spawnSync } from "node:child_process";
import { hash, randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { parse } from "smol-toml";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { builtCommand } from "../../testing/built-command.ts";

const readFixture = (name: string): string =>
  readFileSync(join(import.meta.dirname, "../../../../../fixtures/workloads/import", name), "utf8");
let scratch = "";
let folder = "";
const at = (name: string): string => join(folder, name);
const sh = (line: string): string => execFileSync("sh", ["-ec", line], { cwd: folder, encoding: "utf8" });
const aether = (...words: string[]) =>
  spawnSync(process.execPath, [builtCommand, ...words], {
    cwd: folder,
    encoding: "utf8",
    env: { ...process.env, AETHER_HOME: scratch },
  });

function importFile(file: string, name: string) {
  const { status, stdout, stderr } = aether("workload", "import", file, "--to", "out");
  expect(status, stderr).toBe(0);
  return { said: stdout, file: parse(readFileSync(at(`out/${name}.toml`), "utf8")) };
}

function expectRefusal(file: string, words: string): void {
  const { status, stderr } = aether("workload", "import", file, "--to", "out");
  expect([status, stderr]).toEqual([1, expect.stringContaining(words)]);
  expect(readdirSync(at("out"))).toEqual([]);
}

const expectSame = (raw: string, converted: string): void =>
  expect(sh(`qemu-img compare -f raw -F qcow2 ${raw} out/${converted}`)).toBe("Images are identical.\n");

describe.skipIf(spawnSync("qemu-img", ["--version"]).status !== 0)("an import", () => {
  beforeEach(() => {
    scratch = mkdtempSync(join(tmpdir(), "import-"));
    folder = join(scratch, 'a,b "c"');
    mkdirSync(at("out"), { recursive: true });
    for (const name of ["system", "data"]) writeFileSync(at(`${name}.raw`), Buffer.concat([randomBytes(100_000)], 4 * 2 ** 20));
    sh("qemu-img convert -O vmdk -o subformat=streamOptimized system.raw system.vmdk");
    writeFileSync(at("shop.ovf"), readFixture("virtualbox.ovf"));
  });

  afterEach(() => rmSync(scratch, { recursive: true }));

  it("of VMware's OVA keeps the disks' bytes and the hardware, and names the rest", () => {
    writeFileSync(at("vm.ovf"), readFixture("vmware.ovf"));
    sh("qemu-img convert -O vmdk data.raw 'data disk.vmdk'");
    const digests = ["vm.ovf", "system.vmdk", "data disk.vmdk"].map(
      (name) => `SHA256(${name})= ${hash("sha256", readFileSync(at(name)))}\r\n`,
    );
    writeFileSync(at("vm.mf"), digests.join(""));
    sh("tar -cf vm.ova vm.ovf vm.mf *.vmdk; rm *.vmdk");
    const { said, file } = importFile("vm.ova", "buro-server-01");
    expect(file).toMatchObject({
      cpu: 4,
      memory: "3GiB",
      firmware: "uefi",
      secure_boot: true,
      tpm: true,
      disk_bus: "sata",
      nic_model: "e1000e",
      network: { name: "vm-network", mac: "00:50:56:9A:01:02", address: "dhcp" },
      nics: [{ network: "backup" }],
      volumes: [{ path: "/", size: "4MiB" }, { image: "./buro-server-01-disk2.qcow2" }, { size: "5GiB" }],
    });
    expectSame("system.raw", "buro-server-01-disk1.qcow2");
    expectSame("data.raw", "buro-server-01-disk2.qcow2");
    expect(said).toMatch(/not carried over:.*TPM.*USB controller.*OVF environment.*network set vm-network.*secret set \S+tpm/s);
    expect(aether("run", "out/buro-server-01.toml", "--dry-run").stdout).toContain("is valid");
    expect(aether("workload", "import", "vm.ova", "--to", "out").stderr).toContain("disk1.qcow2 exists");
  });

  it("of VirtualBox's OVF, in UTF-16 and with a disk in compressed chunks", () => {
    const ovf = readFixture("virtualbox.ovf").replace('.vmdk"', '.vmdk.gz" ovf:compression="gzip" ovf:chunkSize="60000"');
    writeFileSync(at("SHOP.OVF"), `\uFEFF${ovf.replace(">NAT<", ">Bridged<")}`, "utf16le");
    writeFileSync(at("whole"), gzipSync(readFileSync(at("system.vmdk"))));
    sh("split -b 60000 -d -a 9 whole system.vmdk.gz.");
    const { file } = importFile("SHOP.OVF", "shop");
    expect(file).toMatchObject({ cpu: 1, memory: "192MiB", firmware: "bios", network: { mac: "080027AABBCC" } });
    expectSame("system.raw", "shop-disk1.qcow2");
  });

  it("of Proxmox's file takes the present state, and the disk that boots as the root", () => {
    writeFileSync(at("100.conf"), readFixture("100.conf").replaceAll("\n", "\r\n"));
    expectRefusal("100.conf", "vm-100-disk-0 is missing");
    sh("cp system.raw vm-100-disk-0; qemu-img convert -O qcow2 data.raw vm-100-disk-1.qcow2");
    truncateSync(at("vm-100-disk-0"), 2 ** 20);
    expectRefusal("100.conf", "vm-100-disk-0 is cut short");
    sh("cp system.raw vm-100-disk-0");
    const { said, file } = importFile("100.conf", "wiki");
    expect(file).toMatchObject({ cpu: 4, memory: "4GiB", secure_boot: true, disk_bus: "scsi", nic_model: "virtio" });
    expect(said).toMatch(/debian.iso.*hostpci0.*snapshots.*network set vmbr0-20 .* --vlan 20/s);
    expectSame("system.raw", "wiki-disk1.qcow2");
    expectSame("data.raw", "wiki-disk2.qcow2");
  });

  it("of libvirt's XML finds the disks beside it, and gives a file that is valid", () => {
    writeFileSync(at("gate"), readFixture("libvirt.xml"));
    expectRefusal("gate", "gate.qcow2 is missing");
    sh("qemu-img convert -O qcow2 system.raw gate.qcow2; cp data.raw gate-data");
    const { said, file } = importFile("gate", "gate-01");
    expect(file["volumes"]).toMatchObject([{ path: "/", driver: "qcow2" }, { driver: "qcow2" }]);
    expect(said).toMatch(/network set br0-20 .* --vlan 20\n.*network set eno2/);
    expectSame("system.raw", "gate-01-disk1.qcow2");
    expectSame("data.raw", "gate-01-disk2.qcow2");
    expect(aether("run", "out/gate-01.toml", "--dry-run").stdout).toContain("is valid");
  });

  it.each(["monolithicFlat", "twoGbMaxExtentSparse"])(
    "of a disk alone in the form %s, whose partitions tell its firmware",
    (form) => {
      const disk = readFileSync(at("system.raw"));
      disk.write("28732ac11ff8d211ba4b00a0c93ec93b", 1_024, "hex");
      writeFileSync(at("system.raw"), disk);
      sh(`qemu-img convert -O vmdk -o subformat=${form} system.raw 'Old PC.vmdk'`);
      expect(importFile("Old PC.vmdk", "old-pc").said).toMatch(/assumed:.*firmware = "uefi"/s);
      expectSame("system.raw", "old-pc-disk1.qcow2");
    },
  );

  it("refuses a descriptor that names a file outside its folder", () => {
    sh("cp system.vmdk ../private.vmdk");
    symlinkSync("../private.vmdk", at("link.vmdk"));
    for (const name of [
      "../private.vmdk",
      "%2e%2e/private.vmdk",
      join(scratch, "private.vmdk"),
      "file:private.vmdk",
      "link.vmdk",
    ]) {
      writeFileSync(at("shop.ovf"), readFixture("virtualbox.ovf").replace("system.vmdk", name));
      expectRefusal("shop.ovf", "outside its own files");
    }
  });

  it("refuses a disk that names another file", () => {
    sh("cp data.raw ../private; qemu-img create -f vmdk -F vmdk -b system.vmdk child.vmdk");
    expectRefusal("child.vmdk", "only the changes");
    sh("qemu-img create -f qcow2 -F raw -b ../private child.qcow2; qemu-img create -f qcow2 -o data_file=other outer.qcow2 1M");
    for (const name of ["child.qcow2", "outer.qcow2"]) expectRefusal(name, "only the changes");
    const descriptor = `createType="monolithicSparse"\nRW 8192 FLAT "../private" 0\n`;
    const sparse = readFileSync(at("system.vmdk")).fill(0, 12, 20);
    sparse.write(descriptor, 512);
    writeFileSync(at("system.vmdk"), sparse);
    expectRefusal("shop.ovf", "data of its own");
    writeFileSync(at("system.vmdk"), descriptor);
    expectRefusal("shop.ovf", "outside its own files");
  });

  it("refuses a disk whose newer data is in a snapshot beside it", () => {
    sh("qemu-img create -f vmdk -F vmdk -b system.vmdk system-000002.vmdk");
    expectRefusal("system.vmdk", "system-000002.vmdk");
  });

  it("refuses what is damaged or cut short, and leaves nothing", () => {
    writeFileSync(at("shop.mf"), `SHA1 (system.vmdk) = ${"0".repeat(40)}\n`);
    expectRefusal("shop.ovf", "system.vmdk differs from its digest");
    sh("rm shop.mf; tar -cf shop.ova shop.ovf system.vmdk; qemu-img convert -O vmdk -o subformat=monolithicFlat data.raw d.vmdk");
    sh("qemu-img convert -O vmdk data.raw sparse.vmdk; qemu-img convert -O qcow2 data.raw d.qcow2");
    for (const name of ["shop.ova", "d-flat.vmdk"]) truncateSync(at(name), 50_000);
    sh("truncate -s -65536 system.vmdk sparse.vmdk d.qcow2");
    for (const name of ["shop.ova", "d.vmdk"]) expectRefusal(name, "cut short");
    for (const name of ["shop.ovf", "sparse.vmdk", "d.qcow2"]) expectRefusal(name, "cut short");
  });
});
