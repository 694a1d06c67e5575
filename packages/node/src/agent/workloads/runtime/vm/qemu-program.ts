/** Where the node has QEMU. RHEL and its relatives have only /usr/libexec/qemu-kvm, a build without microvm and with only the ISA form of pvpanic. */
import { existsSync } from "node:fs";
import { join } from "node:path";

export interface QemuProgram {
  readonly qemu: string;
  readonly panicDevice: string;
}

const usual: QemuProgram = { qemu: "qemu-system-x86_64", panicDevice: "pvpanic-pci" };

export function findQemu(searchPath = process.env["PATH"] ?? "", ofRedHat = "/usr/libexec/qemu-kvm"): QemuProgram {
  const isOnPath = searchPath.split(":").some((folder) => existsSync(join(folder, usual.qemu)));
  return isOnPath || !existsSync(ofRedHat) ? usual : { qemu: ofRedHat, panicDevice: "pvpanic" };
}
