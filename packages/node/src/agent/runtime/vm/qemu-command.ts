/** QEMU's command line. Relative paths are in the task's run folder. */
import { isIPv4 } from "node:net";
import type { Task } from "../runtime.ts";
import { dataDisks, rootDisk } from "./disks.ts";
import { macAddress } from "../mac-address.ts";
import { artifactPath, cpuCount, instanceName, kernelArguments, memoryMiB, portForwards } from "./hardware.ts";
import { seedFile } from "./seed.ts";

export const qemu = "qemu-system-x86_64";
export const bareOptions = ["-nodefaults", "-no-user-config", "-display", "none"];
/** A command in the guest takes two. */
export const shellPorts = Array.from({ length: 16 }, (_, at) => `aether.${at}`);

export interface QemuHost {
  readonly hasKvm: boolean;
  readonly cpuKilohertz: number;
  readonly tap: string | null;
  /** The user network carries nothing but forwarded ports. */
  readonly isIsolated: boolean;
}

export function qemuCommand(task: Task, host: QemuHost): string[] {
  const { vm, mounts } = task.template;
  const memory = `${memoryMiB(task)}M`;
  return [
    [qemu, ...bareOptions],
    ["-name", `guest=${escaped(instanceName(task))}`, "-smp", `${cpuCount(task)}`, "-m", memory],
    isMicro(task) ? ["-machine", "microvm,rtc=on"] : ["-machine", "q35,sata=off", "-device", "pvpanic-pci"],
    host.hasKvm ? ["-accel", "kvm", "-cpu", "host"] : ["-accel", "tcg,tb-size=64", "-cpu", "max"],
    ["-sandbox", "on,obsolete=deny,elevateprivileges=deny,spawn=deny"],
    ["-smbios", "type=1,serial=ds=nocloud", "-action", "panic=exit-failure"],
    ["-chardev", "stdio,id=serial,signal=off", "-serial", "chardev:serial"],
    [...listener("qmp"), "-mon", "chardev=qmp,mode=control"],
    kernelOptions(task, host),
    diskOptions(task),
    networkOptions(task, host),
    virtio(task, "virtio-rng", "id=rng"),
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

/** A comma ends an option's value unless it is doubled. */
const escaped = (text: string): string => text.replaceAll(",", ",,");
const isMicro = (task: Task): boolean => task.template.vm?.machine === "microvm";
const virtio = (task: Task, device: string, options: string): string[] => [
  "-device",
  `${device}-${isMicro(task) ? "device" : "pci"},${options}`,
];
const listener = (id: string): string[] => ["-chardev", `socket,id=${id},path=${id},server=on,wait=off`];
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

function diskOptions(task: Task): string[] {
  const disk = (id: string, file: string, drive: string, device = ""): string[] => [
    "-drive",
    `if=none,id=${id},file=${escaped(file)},werror=report,${drive}`,
    ...virtio(task, "virtio-blk", `drive=${id}${device}`),
  ];
  const root = rootDisk(task);
  return [
    root === null ? [] : disk("root", root.file, `format=${root.format},discard=unmap`, ",bootindex=1"),
    ...dataDisks(task).map(({ file, format }, at) => disk(`volume${at}`, file, `format=${format},discard=unmap`)),
    disk("seed", seedFile, "format=raw,readonly=on"),
  ].flat();
}

function networkOptions(task: Task, { tap, isIsolated }: QemuHost): string[] {
  const card = (id: "user" | "tenant", backend: string): string[] => [
    "-netdev",
    `${backend},id=${id}`,
    ...virtio(task, "virtio-net", `netdev=${id},mac=${macAddress(task, id)}${isMicro(task) ? "" : ",romfile="}`),
  ];
  const forwards = portForwards(task).map(({ protocol, from, to }) => `,hostfwd=${protocol}:${task.host}:${from}-:${to}`);
  if (forwards.length > 0 && !isIPv4(task.host))
    throw new Error(`QEMU forwards no ports of ${task.host}: choose a node with an IPv4 address`);
  return [
    ...card("user", `user,restrict=${isIsolated || tap !== null ? "on" : "off"}${forwards.join("")}`),
    ...(tap === null ? [] : card("tenant", `tap,ifname=${escaped(tap)},script=no,downscript=no`)),
  ];
}
