/** The parts of QEMU's command line that the spec chooses: firmware, disks, the model of cards, the screen. */
import { isPlugged } from "@aether/core/internal/workloads/spec/storage";
import type { Task } from "../runtime.ts";
import { dataDisks, pluggedDisks, rootDisk } from "./disks.ts";
import { variablesFile, type Uefi } from "./firmware.ts";
import { artifactPath, screenSocket } from "./hardware.ts";
import { bridgeDevice, pluggedDiskOptions } from "./hot-plug.ts";
import { seedFile } from "./seed.ts";

const sataPorts = 6;
const diskModels = { virtio: "virtio-blk", sata: "ide-hd", scsi: "scsi-hd" };
/**
 * QEMU numbers the other PCI devices from 1 up, and Linux names a NIC by its slot. So a CD or a screen that comes or goes must move none,
 * and a bridged NIC, to which a guest may have bound a static address, stays in place when disks change.
 * A migration needs the same addresses on both nodes, so none of them may ever change. Later devices are free functions of the chipset's slot.
 */
const slots = {
  plugs: "0x19",
  lan: "0x1a",
  sata: ["0x1b", "0x1c", "0x1f.2", "0x1f.5"],
  screen: "0x1d",
  usb: "0x1e",
  furtherNics: "0x1f.4",
};

/** A comma ends an option's value unless it is doubled. */
export const escaped = (text: string): string => text.replaceAll(",", ",,");
export const isMicro = (task: Task): boolean => task.template.vm?.machine === "microvm";
export const virtio = (task: Task, device: string, options: string): string[] => [
  "-device",
  `${device}-${isMicro(task) ? "device" : "pci"},${options}`,
];

/** Without a ROM: no card boots. */
export function nicDevice(task: Task, options: string): string[] {
  const onPci = `${options},romfile=${task.nic === undefined ? "" : `,addr=${slots.lan}`}`;
  if (task.template.vm?.nicModel === "e1000e") return ["-device", `e1000e,${onPci}`];
  return virtio(task, "virtio-net", isMicro(task) ? options : onPci);
}

/**
 * The NICs of `[[nics]]`, behind a bridge of their own. Its address comes after that of the first NIC, so every guest finds them in the order of
 * the file. `taps` has one name for each.
 */
export function furtherNicOptions({ template: { vm }, furtherNics = [] }: Task, taps: readonly string[]): string[] {
  if (furtherNics.length === 0) return [];
  const devices = furtherNics.flatMap(({ mac }, at) => {
    const id = `nic${at + 2}`;
    const model = (vm?.nics?.[at]?.model ?? vm?.nicModel) === "e1000e" ? "e1000e" : "virtio-net-pci";
    return [
      ["-netdev", `tap,id=${id},ifname=${taps[at]},script=no,downscript=no`],
      ["-device", `${model},netdev=${id},mac=${mac},romfile=,bus=nics,addr=${at + 1}`],
    ].flat();
  });
  return ["-device", `pci-bridge,id=nics,chassis_nr=2,shpc=off,addr=${slots.furtherNics}`, ...devices];
}

export const uefiOptions = (task: Task, { code, needsSmm }: Uefi): string[] =>
  [
    ["-drive", `if=pflash,unit=0,id=uefi,format=raw,readonly=on,file=${escaped(code)}`],
    ["-drive", `if=pflash,unit=1,id=vars,format=raw,file=${escaped(variablesFile(task))}`],
    // Only code in SMM may write the flash, so that the guest's kernel cannot replace the keys.
    needsSmm ? ["-machine", "smm=on", "-global", "driver=cfi.pflash01,property=secure,value=on"] : [],
    // Nobody would wake a machine that has suspended itself.
    ["-global", "ICH9-LPC.disable_s3=1"],
  ].flat();

export const tpmOptions = [
  "-chardev",
  "socket,id=tpm,path=tpm",
  "-tpmdev",
  "emulator,id=tpm0,chardev=tpm",
  "-device",
  "tpm-tis,tpmdev=tpm0",
];

/** A tablet reports positions, so the guest's pointer stays under the viewer's. */
export const screenOptions = [
  "-vnc",
  `unix:${screenSocket}`,
  "-device",
  `VGA,addr=${slots.screen}`,
  "-device",
  `qemu-xhci,id=usb,addr=${slots.usb}`,
  "-device",
  "usb-tablet,bus=usb.0",
];

/** Every q35 has the bridge, because it cannot be added later. */
export const attachmentOptions = (task: Task): string[] =>
  isMicro(task) ? [] : ["-device", `${bridgeDevice},addr=${slots.plugs}`, ...pluggedDisks(task).flatMap(pluggedDiskOptions)];

/** The root disk boots before the CD, so an installer runs only until it has done its work. */
export function diskOptions(task: Task): string[] {
  const { diskBus, cdrom } = task.template.vm ?? {};
  const root = rootDisk(task);
  const readOnly = "format=raw,readonly=on";
  const disk = diskModels[diskBus ?? "virtio"];
  const seed = diskBus === "sata" ? "ide-cd" : "virtio-blk";
  const drives = [
    root === null ? [] : { id: "root", file: root.file, drive: `format=${root.format},discard=unmap`, model: disk, boot: 1 },
    dataDisks(task)
      .filter((each) => !isPlugged(each))
      .map(({ file, format, drive }) => ({
        id: drive,
        file,
        drive: `format=${format},discard=unmap`,
        model: disk,
        boot: 0,
      })),
    cdrom === undefined ? [] : { id: "cdrom", file: artifactPath(task, cdrom), drive: readOnly, model: "ide-cd", boot: 2 },
    { id: "seed", file: seedFile, drive: readOnly, model: seed, boot: 0 },
  ].flat();
  const onSata = drives.filter(({ model }) => model.startsWith("ide-"));
  const onScsi = drives.filter(({ model }) => model === "scsi-hd");
  return drives.flatMap((each) => {
    const { id, file, drive, model, boot } = each;
    const options = `drive=${id}${boot === 0 ? "" : `,bootindex=${boot}`}`;
    // On a full disk QEMU pauses the guest, and repeats the write when the guest goes on. The guest hears of any other error.
    const backend = ["-drive", `if=none,id=${id},file=${escaped(file)},werror=enospc,${drive}`];
    if (onSata.includes(each)) return [...backend, ...sataDevice(onSata.indexOf(each), model, options)];
    if (onScsi.includes(each)) return [...backend, ...scsiDevice(onScsi.indexOf(each), options)];
    return [...backend, ...virtio(task, model, options)];
  });
}

/** The device at a controller's first port brings the controller. */
function sataDevice(index: number, model: string, options: string): string[] {
  const controller = Math.floor(index / sataPorts);
  const port = index % sataPorts;
  return [
    port === 0 ? ["-device", `ich9-ahci,id=sata${controller},addr=${slots.sata[controller]}`] : [],
    ["-device", `${model},bus=sata${controller}.${port},${options}`],
  ].flat();
}

/** The disks are units of one target, as under Proxmox and libvirt. */
const scsiDevice = (index: number, options: string): string[] =>
  [
    index === 0 ? ["-device", "virtio-scsi-pci,id=scsi"] : [],
    ["-device", `scsi-hd,bus=scsi.0,scsi-id=0,lun=${index},${options}`],
  ].flat();
