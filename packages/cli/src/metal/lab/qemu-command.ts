/** QEMU's command lines for the lab. Each NIC reaches the lab's switch over a socket that is passed as a file descriptor, from 3 on. */
import { availableParallelism } from "node:os";
import { bareOptions, qemu } from "@aether/node/internal/agent/workloads/runtime/vm/qemu-command";
import type { Needs } from "../../base/tools/programs.ts";
import { labNetwork, type Box, type Lab } from "./lab-file.ts";

export const firmware = { code: "/usr/share/OVMF/OVMF_CODE_4M.fd", variables: "/usr/share/OVMF/OVMF_VARS_4M.fd" };
export const labNeeds: Needs = { [qemu]: "qemu-system-x86", [firmware.code]: "ovmf", setpriv: "util-linux" };
export const productName = "Lab Box";

/** `--pdeathsig` kills QEMU when the lab's process ends, however that happens. */
const start = ["setpriv", "--pdeathsig", "KILL", qemu, ...bareOptions];

/** Paths are relative to the machine's folder. A reboot ends the process (`-no-reboot`), so that each boot can have its own boot order. */
export function machineCommand({ name, serial, uuid, macs }: Box, { hasKvm, machines }: Lab, isFromMedium: boolean): string[] {
  const drive = (id: string, file: string, device: string): string =>
    `-drive if=none,id=${id},format=raw,file=${file} -device ${device},drive=${id}`;
  const options = [
    `-name ${name} -uuid ${uuid} -machine q35,sata=off,smbus=off,i8042=off -m 1024 -no-reboot -qmp stdio`,
    hasKvm ? "-accel kvm -cpu host" : "-accel tcg,tb-size=256 -cpu Westmere",
    `-smp ${2 * machines <= availableParallelism() ? 2 : 1}`,
    "-sandbox on,obsolete=deny,elevateprivileges=deny,spawn=deny",
    "-chardev file,id=console,path=console.log,append=on -serial chardev:console -device virtio-rng-pci",
    `-drive if=pflash,format=raw,readonly=on,file=${firmware.code} -drive if=pflash,format=raw,file=firmware-variables`,
    // The host outlives a machine's power cut, so its own cache need not be flushed.
    drive("hdd", "hdd.img,cache=unsafe,discard=unmap", `virtio-blk-pci,serial=${serial}-HDD`),
    drive("ssd", "ssd.img,cache=unsafe,discard=unmap", `nvme,serial=${serial}-SSD,bootindex=1`),
    drive("medium", "../image.iso,readonly=on", `virtio-blk-pci,serial=MEDIUM,bootindex=${isFromMedium ? 0 : 2}`),
    ...macs.map(
      (mac, at) =>
        `-netdev socket,id=cable${at},fd=${3 + at} -device virtio-net-pci,id=card${at},netdev=cable${at},mac=${mac},romfile=`,
    ),
  ];
  const dmi = `type=1,manufacturer=Aether,product=${productName},serial=${serial}`;
  return [...start, ...options.join(" ").split(" "), "-smbios", dmi];
}

/** A QEMU without a guest: its user network serves DHCP, and passes on nothing but connections to these ports of loopback. */
export function gatewayCommand(ports: readonly number[]): string[] {
  const forwards = ports.map((port) => `,guestfwd=tcp:${labNetwork.members}:${port}-cmd:./busybox nc 127.0.0.1 ${port}`);
  const backends = [
    `user,id=user,restrict=on,ipv6=off,net=${labNetwork.subnet}${forwards.join("")}`,
    "socket,id=cable,fd=3",
    "hubport,id=inside,hubid=0,netdev=user",
    "hubport,id=outside,hubid=0,netdev=cable",
  ];
  return [...start, "-name", "gateway", "-machine", "none", ...backends.flatMap((backend) => ["-netdev", backend])];
}
