import { expect, it } from "vitest";
import { macAddress } from "../mac-address.ts";
import type { Task } from "../runtime.ts";
import { assignmentOf } from "../testing/task.ts";
import { qemuCommand } from "./qemu-command.ts";

function userNetwork(
  host: string,
  protocol: "tcp" | "udp",
  tap: string | null,
  isIsolated: boolean,
  isRelayed = false,
): string | undefined {
  const vm = { engine: "qemu", machine: "q35", balloon: false } as const;
  const assignment = assignmentOf({ kind: "vm", vm, ports: [{ name: "main", protocol, to: 53 }] });
  const task: Task = { ...assignment, id: "a", folder: "/a", host, ports: { main: 20_000 }, artifacts: {}, volumes: {} };
  return qemuCommand(task, { hasKvm: true, cpuKilohertz: 1, tap, isIsolated, isRelayed }).find((word) =>
    word.startsWith("user,"),
  );
}

it("forwards the node's own port to a guest that has a gateway", () => {
  expect(userNetwork("192.0.2.1", "udp", null, false)).toBe("user,restrict=off,hostfwd=udp:192.0.2.1:20000-:53,id=user");
});

it("a relayed guest takes TCP on loopback, and keeps its gateway and its UDP", () => {
  expect(userNetwork("192.0.2.1", "tcp", null, false, true)).toMatch(/restrict=off,hostfwd=tcp:127\./);
  expect(userNetwork("192.0.2.1", "udp", null, false, true)).toContain("restrict=off,hostfwd=udp:192.0.2.1:");
});

it.each([
  ["in a VLAN", "tap0", false, /in a VLAN cannot answer/],
  ["that is isolated", null, true, /isolated machine cannot answer/],
])("a guest %s takes TCP on loopback, apart from another node's on this computer, and no UDP", (_, tap, isIsolated, refusal) => {
  expect(userNetwork("192.0.2.1", "tcp", tap, isIsolated)).toMatch(/restrict=on,hostfwd=tcp:127\.[\d.]+:20000-:53/);
  expect(userNetwork("192.0.2.2", "tcp", tap, isIsolated)).not.toBe(userNetwork("192.0.2.1", "tcp", tap, isIsolated));
  expect(() => userNetwork("192.0.2.1", "udp", tap, isIsolated)).toThrow(refusal);
});

it("a CD and a screen take no PCI slot that another device would have without them", () => {
  const numbered = (devices: object): readonly string[] => {
    const assignment = assignmentOf({ kind: "vm", vm: { engine: "qemu", machine: "q35", balloon: false, ...devices } });
    const task: Task = { ...assignment, id: "a", folder: "/a", host: "::1", ports: {}, artifacts: { cd: "/cd" }, volumes: {} };
    const words = qemuCommand(task, { hasKvm: true, cpuKilohertz: 1, tap: null, isIsolated: false });
    return words.filter((word, at) => words[at - 1] === "-device" && !/,(?:addr|bus)=/.test(word));
  };
  expect(numbered({ cdrom: { digest: "cd", name: "cd" }, display: true })).toEqual(numbered({}));
});

it("a bridged NIC has a PCI slot of its own, so a further disk does not rename it in the guest", () => {
  const assignment = assignmentOf({ kind: "vm", vm: { engine: "qemu", machine: "q35", balloon: false } });
  const nic = { network: "lan", mac: "02:00:00:00:00:01", subnet: "192.0.2.0/24" };
  const task: Task = { ...assignment, id: "a", folder: "/a", host: "::1", ports: {}, artifacts: {}, volumes: {}, nic };
  const words = qemuCommand(task, { hasKvm: true, cpuKilohertz: 1, tap: "tap0", isIsolated: false });
  expect(words.find((word) => word.includes("netdev=lan"))).toContain(",addr=0x1a");
});

/** A machine that 0.6.0 has started migrates only to a QEMU with the same devices in the same order. These are what 0.6.0 gives. */
it.each([
  [{}, "virtio-blk-pci,drive=root,bootindex=1 virtio-blk-pci,drive=volume0 virtio-blk-pci,drive=seed"],
  [
    { diskBus: "sata" },
    "ich9-ahci,id=sata0,addr=0x1b ide-hd,bus=sata0.0,drive=root,bootindex=1 ide-hd,bus=sata0.1,drive=volume0 ide-cd,bus=sata0.2,drive=seed",
  ],
] as const)("a machine with %j has the devices of 0.6.0", (devices, disks) => {
  const entries = ["/", ""].map((path, at) => ({ name: `disk${at}`, path, sizeBytes: 1, driver: "folder" as const }));
  const vm = { engine: "qemu", machine: "q35", balloon: false, ...devices } as const;
  const volumes = Object.fromEntries(entries.map(({ name }) => [name, { type: "folder", path: name } as const]));
  const task: Task = {
    ...assignmentOf({ kind: "vm", vm, volumes: entries, ports: [] }),
    id: "a",
    folder: "/a",
    host: "::1",
    ports: {},
    artifacts: {},
    volumes,
  };
  const words = qemuCommand(task, { hasKvm: true, cpuKilohertz: 1, tap: null, isIsolated: false });
  const hardware = words.filter(
    (word, at) => ["-device", "-cpu", "-rtc"].includes(words[at - 1] ?? "") && !word.startsWith("virtserialport"),
  );
  expect(hardware.join(" ")).toBe(
    `pvpanic-pci host ${disks} pci-bridge,id=plugs,chassis_nr=1,shpc=off,mem-reserve=2M,pref64-reserve=2M,addr=0x19 ` +
      `virtio-net-pci,netdev=user,mac=${macAddress(task, "user")},romfile= virtio-rng-pci,id=rng virtio-serial-pci,max_ports=18`,
  );
});
