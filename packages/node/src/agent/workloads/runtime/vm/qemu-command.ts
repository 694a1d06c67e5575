/** QEMU's command line. Relative paths are in the task's run folder. */
import { hash } from "node:crypto";
import { isIPv4 } from "node:net";
import type { Task } from "../runtime.ts";
import { furtherTaps } from "./bridge/port.ts";
import { cpuOption } from "./cpu-model.ts";
import { rngBehindBridge } from "./hot-plug.ts";
import type { Uefi } from "./firmware.ts";
import { macAddress } from "../mac-address.ts";
import { artifactPath, cpuCount, instanceName, kernelArguments, memoryMiB, portForwards } from "./hardware.ts";
import {
  attachmentOptions,
  diskOptions,
  escaped,
  furtherNicOptions,
  isMicro,
  nicDevice,
  screenOptions,
  tpmOptions,
  uefiOptions,
  virtio,
} from "./qemu-devices.ts";
import { findQemu } from "./qemu-program.ts";

const program = findQemu();
export const qemu = program.qemu;
export const bareOptions = ["-nodefaults", "-no-user-config", "-display", "none"];
/** The virtio-serial ports for shells in the guest. Each command takes two: see guest-exec.ts. */
export const shellPorts = Array.from({ length: 16 }, (_, at) => `aether.${at}`);

export interface QemuHost {
  readonly hasKvm: boolean;
  readonly cpuKilohertz: number;
  readonly tap: string | null;
  /** The user network carries nothing but forwarded ports. */
  readonly isIsolated: boolean;
  /** TCP goes through the relay also where nothing demands it, because libslirp alone drops most of a burst of connections. */
  readonly isRelayed?: boolean;
  readonly uefi?: Uefi | undefined;
}

export function qemuCommand(task: Task, host: QemuHost): string[] {
  const { vm, mounts } = task.template;
  const memory = `${memoryMiB(task)}M`;
  return [
    [qemu, ...bareOptions],
    ["-name", `guest=${escaped(instanceName(task))}`, "-smp", `${cpuCount(task)}`, "-m", memory],
    isMicro(task) ? ["-machine", "microvm,rtc=on"] : ["-machine", "q35,sata=off", "-device", program.panicDevice],
    ["-accel", host.hasKvm ? "kvm" : "tcg,tb-size=64", "-cpu", cpuOption(task, host.hasKvm)],
    vm?.clock === "local" ? ["-rtc", "base=localtime"] : [],
    ["-sandbox", "on,obsolete=deny,elevateprivileges=deny,spawn=deny"],
    ["-smbios", "type=1,serial=ds=nocloud", "-action", "panic=exit-failure"],
    ["-chardev", "stdio,id=serial,signal=off", "-serial", "chardev:serial"],
    [...listener("qmp"), "-mon", "chardev=qmp,mode=control"],
    host.uefi === undefined ? [] : uefiOptions(task, host.uefi),
    vm?.tpm === true ? tpmOptions : [],
    vm?.display === true ? screenOptions : [],
    kernelOptions(task, host),
    diskOptions(task),
    attachmentOptions(task),
    networkOptions(task, host),
    furtherNicOptions(task, furtherTaps(task)),
    host.uefi === undefined ? virtio(task, "virtio-rng", "id=rng") : rngBehindBridge,
    virtio(task, "virtio-serial", `max_ports=${shellPorts.length + 2}`),
    serialPort("qga", "org.qemu.guest_agent.0"),
    ...shellPorts.map((name) => serialPort(name, name)),
    vm?.balloon === true ? virtio(task, "virtio-balloon", "deflate-on-oom=on,free-page-reporting=on") : [],
    mounts.length === 0
      ? []
      : ["-object", `memory-backend-memfd,id=ram,size=${memory},share=on`, "-machine", "memory-backend=ram"],
    ...mounts.map((_, at) => [
      "-chardev",
      `socket,id=mount${at},path=mount${at}.sock`,
      ...virtio(task, "vhost-user-fs", `chardev=mount${at},tag=mount${at}`),
    ]),
  ].flat();
}

const listener = (id: string): string[] => ["-chardev", `socket,id=${id},path=${id},server=on,wait=off`];
/** It is no `virtconsole`, because QEMU drops a terminal's output when the reader is slow. */
const serialPort = (id: string, name: string): string[] => [
  ...listener(id),
  "-device",
  `virtserialport,chardev=${id},name=${name}`,
];

function kernelOptions(task: Task, { hasKvm, cpuKilohertz }: QemuHost): string[] {
  const { kernel, initrd } = task.template.vm ?? {};
  if (kernel === undefined) return ["-boot", "strict=on"];
  // Under emulation Linux often fails to measure its clock and timer, and then hangs or panics.
  const clock = hasKvm ? [] : [`tsc_early_khz=${cpuKilohertz}`, "no_timer_check"];
  return [
    ["-no-reboot", "-kernel", artifactPath(task, kernel), "-append", kernelArguments(task, clock)],
    initrd === undefined ? [] : ["-initrd", artifactPath(task, initrd)],
  ].flat();
}

const isRestricted = ({ tap, isIsolated }: QemuHost): boolean => isIsolated || tap !== null;

/**
 * The loopback address at which QEMU listens when a relay has the node's ports; else null. A restricted guest needs the relay: DHCP gives it no
 * gateway, so it can answer only 10.0.2.2, and libslirp shows only clients on loopback as that address. The address derives from the node's, at
 * which the ports are unique.
 */
export function relayedAddress(task: Task, host: QemuHost): string | null {
  if (task.network?.link === "tap") return null;
  if (!isRestricted(host) && host.isRelayed !== true) return null;
  return `127.${[...hash("sha256", task.host, "buffer").subarray(0, 3)].map((byte) => 1 + (byte % 254)).join(".")}`;
}

function networkOptions(task: Task, host: QemuHost): string[] {
  const { tap } = host;
  const { nic } = task;
  const nicArguments = (id: "user" | "tenant" | "lan", backend: string): string[] => [
    "-netdev",
    `${backend},id=${id}`,
    ...nicDevice(task, `netdev=${id},mac=${id === "lan" ? nic?.mac : macAddress(task, id)}`),
  ];
  if (nic !== undefined) return nicArguments("lan", `tap,ifname=${tap},script=no,downscript=no`);
  // The card has the place and the MAC address that it has in the user network, so a guest's stored settings still match.
  if (task.network?.link === "tap") return nicArguments("user", `tap,ifname=${tap},script=no,downscript=no`);
  const forwards = portForwards(task);
  if (forwards.length > 0 && !isIPv4(task.host))
    throw new Error(`QEMU forwards no ports of ${task.host}: choose a node with an IPv4 address`);
  // libslirp drops a restricted guest's datagrams before it looks for a forward (udp_input).
  if (isRestricted(host) && forwards.some(({ protocol }) => protocol === "udp"))
    throw new Error(
      tap === null
        ? "an isolated machine cannot answer at a UDP port: remove the port, or choose a node without AETHER_VM_NETWORK=isolated"
        : "a machine in a VLAN cannot answer at a UDP port of the node: remove the port, and serve UDP at its address in the VLAN",
    );
  const addresses = { tcp: relayedAddress(task, host) ?? task.host, udp: task.host };
  const rules = forwards.map(({ protocol, from, to }) => `,hostfwd=${protocol}:${addresses[protocol]}:${from}-:${to}`);
  return [
    ...nicArguments("user", `user,restrict=${isRestricted(host) ? "on" : "off"}${rules.join("")}`),
    ...(tap === null ? [] : nicArguments("tenant", `tap,ifname=${escaped(tap)},script=no,downscript=no`)),
  ];
}
