/** The readers of descriptions end with a machine or a message, whatever is changed in their input. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { parse } from "smol-toml";
import { expect, it } from "vitest";
import { Failure } from "../../base/terminal/failure.ts";
import { readLibvirt } from "./libvirt.ts";
import type { ForeignMachine } from "./machine.ts";
import { readOvf } from "./ovf.ts";
import { readProxmox } from "./proxmox.ts";
import { toName } from "@aether/core/internal/workloads/names/to-name";
import { describeMachine } from "./workload-file.ts";
import { parseDescriptor } from "./xml.ts";

const readFixture = (name: string): string =>
  readFileSync(join(import.meta.dirname, "../../../../../fixtures/workloads/import", name), "utf8");

function readOrRefuse(text: string, name: string): readonly ForeignMachine[] {
  try {
    if (name.endsWith(".xml")) return [readLibvirt(parseDescriptor(text, name), name)];
    return name.endsWith(".ovf") ? readOvf(text, name) : [readProxmox(text, name)];
  } catch (error) {
    if (error instanceof Failure) return [];
    throw error;
  }
}

it.each(["vmware.ovf", "virtualbox.ovf", "100.conf", "libvirt.xml"])(
  "%s with words replaced gives whole numbers or a refusal",
  async (name) => {
    const words = readFixture(name).split(/\b/);
    const edit = fc.tuple(fc.nat(words.length - 1), fc.constantFrom("", "0", "-1", "1e99", "1.5", "__proto__", "${x}", ...words));
    const property = fc.property(fc.array(edit, { maxLength: 3 }), (edits) => {
      const text = edits.reduce((all, [at, word]) => all.with(at, word), words).join("");
      const numbers = readOrRefuse(text, name).flatMap(({ cpus = 1, memoryBytes = 1, disks }) => [
        cpus,
        memoryBytes,
        ...disks.map(({ bytes }) => bytes),
      ]);
      expect(numbers.filter((number) => !Number.isSafeInteger(number) || number < 0)).toEqual([]);
    });
    await fc.assert(property, { seed: 29, numRuns: 300 });
  },
);

it.each([
  ["byte * 2 ^ 20", 192 * 2 ** 20],
  ["byte*1024*1024", 192 * 2 ** 20],
  ["GigaBytes", 192 * 2 ** 30],
  ["KB", 192 * 2 ** 10],
  ["bushels", undefined],
])("memory in %s", (units, bytes) => {
  expect(readOrRefuse(readFixture("virtualbox.ovf").replace("MegaBytes", units), "a.ovf")[0]?.memoryBytes).toBe(bytes);
});

const readConf = (from: string, to: string): ForeignMachine => readProxmox(readFixture("100.conf").replace(from, to), "100.conf");

it("volumes of one name on two storages of Proxmox are two files", () => {
  const { disks } = readConf("local:100/vm-100-disk-1.qcow2", "ceph:vm-100-disk-0");
  expect(disks.map(({ file }) => file?.name)).toEqual(["local-lvm/vm-100-disk-0", "ceph/vm-100-disk-0"]);
});

it("what guarded a card in Proxmox is named as left", () => {
  const { left } = readConf("firewall=1", "firewall=1,link_down=1,rate=10,mtu=9000,trunks=5;6");
  expect(left.join("\n")).toMatch(/firewall.*link_down.*rate.*mtu.*trunks/s);
  expect(readConf("firewall=1", "firewall=0").left.join("\n")).not.toContain("firewall");
});

it("a firmware that Proxmox does not have is refused", () => {
  expect(() => readConf("ovmf", "OVMF")).toThrow("bios: OVMF");
});

it("an OVF's disks and cards are in the order of their addresses, and a guess at the boot disk is told", () => {
  const text = readFixture("vmware.ovf")
    .replace(/<vmw:BootOrderSection.*/, "")
    .replaceAll(/<rasd:InstanceID>(7|8|9|10|11)</g, (tag, id: string) => {
      const unit = { 7: 1, 8: 0, 9: 10, 10: 8, 11: 7 }[id];
      return `<rasd:AddressOnParent>${unit}</rasd:AddressOnParent>${Number(id) < 10 ? "<rasd:Parent>3</rasd:Parent>" : ""}${tag}`;
    });
  const machine = readOvf(text, "a.ovf")[0]!;
  expect(machine.disks.map(({ file }) => file?.name)).toEqual(["system.vmdk", "data%20disk.vmdk", undefined]);
  expect(machine.nics.map(({ network }) => network)).toEqual(["Backup", "VM Network"]);
  const { assumed } = describeMachine(machine, "a", [{ file: "a.qcow2", bytes: 512, needsUefi: false }]);
  expect(assumed).toEqual([expect.stringContaining("system.vmdk boots")]);
});

it.each([7, 8, 9])("an OVF keeps all its disks if item %i has no InstanceID", (id) => {
  const text = readFixture("vmware.ovf").replace(`<rasd:InstanceID>${id}</rasd:InstanceID>`, "");
  expect(readOvf(text, "a.ovf")[0]?.disks).toHaveLength(3);
});

it("an OVF's disks stay apart if none has an InstanceID", () => {
  const text = readFixture("vmware.ovf").replaceAll(/<rasd:InstanceID>[789]<\/rasd:InstanceID>/g, "");
  expect(readOvf(text, "a.ovf")[0]?.disks).toHaveLength(3);
});

it.each([
  ["100_DMZ", "200_DMZ"],
  ["10.1.0.0/24", "10.2.0.0/24"],
  ["Склад", "Офис"],
  ["vlan 生产", "vlan 测试"],
  ["dvPortGroup-Production-Frankfurt-10", "dvPortGroup-Production-Frankfurt-20"],
])("the networks %s and %s stay apart", (...names) => {
  const [first, second] = names.map((name) => toName(name, "net"));
  expect(first).not.toBe(second);
  expect([first, second]).toEqual([expect.stringMatching(/^[a-z][a-z\d-]{0,30}[a-z\d]$/), expect.any(String)]);
});

function convert(name: string, from: string | RegExp = "", to = "") {
  const [machine] = readOrRefuse(readFixture(name).replace(from, to), name);
  const disks = machine!.disks.map((_, at) => ({ file: `${at}.qcow2`, bytes: 2 ** 30, needsUefi: false }));
  const { text, notCarriedOver } = describeMachine(machine!, "a", disks);
  return { file: parse(text), notCarriedOver, disks: machine!.disks.map(({ file }) => file?.name) };
}

it("a machine of libvirt keeps its bus, its CPU, its clock and its NICs, and the rest is named", () => {
  const { file, notCarriedOver, disks } = convert("libvirt.xml");
  expect(disks).toEqual(["./gate.qcow2", "./gate-data"]);
  expect(file).toMatchObject({
    cpu: 2,
    memory: "2GiB",
    firmware: "uefi",
    cpu_model: "Westmere",
    clock: "local",
    disk_bus: "scsi",
  });
  expect([file["secure_boot"], file["network"], file["mac"]]).toEqual([undefined, undefined, "52:54:00:00:00:01"]);
  expect(file["nics"]).toEqual([
    { network: "br0-20", mac: "52:54:00:00:00:02" },
    { network: "eno2", mac: "52:54:00:00:00:03", model: "e1000e" },
  ]);
  expect(notCarriedOver.slice(1)).toEqual([
    "the disk controller virtio: its disks are on scsi, and may get other names",
    "the NIC model rtl8139: such a NIC is an e1000e",
    "the setting <uuid>",
    "<hyperv> of <features>",
    "<feature> of <cpu>",
    "<currentMemory>: the guest gets all of <memory>",
    "the device <hostdev> usb",
    "the device <memballoon> virtio",
    "<iotune> of the disk vda",
    "the CD /srv/iso/rescue.iso",
    "<filterref> of the NIC 52:54:00:00:00:02",
    "the NIC 52:54:00:00:00:04 of the type hostdev",
    "the graphics card qxl: the machine has VGA",
  ]);
});

it.each([
  ["<memory>2048", 2 ** 21],
  ["<memory unit='G'>2", 2 ** 31],
  ["<memory unit='MB'>2000", 2e9],
  ["<memory unit='bytes'>4096", 4_096],
  ["<memory unit='GiB'>1.5", undefined],
  ["<memory unit='pages'>2", undefined],
])("libvirt's %s", (memory, bytes) => {
  expect(readOrRefuse(readFixture("libvirt.xml").replace(/<memory .*2097152/, memory), "a.xml")[0]?.memoryBytes).toBe(bytes);
});

it.each([
  ["x86_64' machine", "aarch64' machine", "for aarch64"],
  [">hvm<", ">exe<", "a container"],
  ["<iotune>", "<encryption format='luks'/><iotune>", "vda is encrypted"],
  ["/dev/vg0/gate-data", "/srv/images/gate.qcow2", "both called images/gate.qcow2"],
])("libvirt's machine with %s as %s is refused", (from, to, message) => {
  expect(() => readLibvirt(parseDescriptor(readFixture("libvirt.xml").replace(from, to), "a.xml"), "a.xml")).toThrow(message);
});

it("a card on VirtualBox's NAT keeps its MAC address", () => {
  expect(convert("virtualbox.ovf").file).toMatchObject({ mac: "080027AABBCC" });
});

it("Proxmox's virtio-scsi, CPU model, clock and further cards stay, and its limits are named", () => {
  const more = "net10: e1000=BC:24:11:00:00:03,bridge=vmbr2\nnet2: virtio=BC:24:11:00:00:02,bridge=vmbr1\nballoon: 1024";
  const { file, notCarriedOver } = convert(
    "100.conf",
    /ostype: l26\n(.*)/,
    `${more}\ncpu: x86-64-v3,flags=+pcid\nostype: win11\n$1,mbps_wr=50`,
  );
  expect(file).toMatchObject({ disk_bus: "scsi", cpu_model: "x86-64-v3", clock: "local" });
  expect(file["nics"]).toMatchObject([{ mac: "BC:24:11:00:00:02" }, { network: "vmbr2", model: "e1000e" }]);
  expect(notCarriedOver.join("\n")).toMatch(
    /model e1000:.*mbps_wr=50 of scsi0.*flags=\+pcid of cpu.*minimum of 1024 MiB.*2 sockets/s,
  );
});
