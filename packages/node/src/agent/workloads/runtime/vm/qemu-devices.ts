/** The parts of QEMU's command line that the spec chooses: firmware, disks, the model of cards, the screen. */
import { isPlugged } from "@aether/core/internal/workloads/spec/storage";
import type { Task } from "../runtime.ts";
import { dataDisks, pluggedDisks, rootDisk } from "./disks.ts";
import { variablesFile, type Uefi } from "./firmware.ts";
import { artifactPath, screenSocket } from "./hardware.ts";
import { bridgeDevice, pluggedDiskOptions } from "./hot-plug.ts";
import { seedFile } from "./seed.ts";

const sataPorts = 6;
/**
 * QEMU numbers the other PCI devices from 1 up, and Linux names a NIC by its slot. So a CD or a screen that comes or goes must move none,
 * and a bridged NIC, to which a guest may have bound a static address, stays in place when disks change.
 */
const slots = { plugs: "0x19", lan: "0x1a", sata: ["0x1b", "0x1c"], screen: "0x1d", usb: "0x1e" };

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
  const disk = diskBus === "sata" ? "ide-hd" : "virtio-blk";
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
  const onSata = drives.filter(({ model }) => model !== "virtio-blk");
  return drives.flatMap((each) => {
    const { id, file, drive, model, boot } = each;
    const at = onSata.indexOf(each);
    const options = `drive=${id}${boot === 0 ? "" : `,bootindex=${boot}`}`;
    const controller = Math.floor(at / sataPorts);
    const port = at % sataPorts;
    return [
      ["-drive", `if=none,id=${id},file=${escaped(file)},werror=report,${drive}`],
      port === 0 ? ["-device", `ich9-ahci,id=sata${controller},addr=${slots.sata[controller]}`] : [],
      at === -1 ? virtio(task, model, options) : ["-device", `${model},bus=sata${controller}.${port},${options}`],
    ].flat();
  });
}
