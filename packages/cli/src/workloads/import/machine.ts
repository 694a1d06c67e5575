/** A virtual machine as another product describes it. The readers of OVF, and of Proxmox's and libvirt's files, make one. */
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

export interface ForeignMachine {
  readonly name: string;
  /** Undefined, here and in the next two fields: the description does not say. */
  readonly cpus?: number | undefined;
  readonly memoryBytes?: number | undefined;
  readonly firmware?: "bios" | "uefi" | undefined;
  readonly secureBoot?: boolean;
  readonly tpm?: boolean;
  /** Undefined: the host's CPU. */
  readonly cpuModel?: string | undefined;
  readonly hasLocalClock?: boolean;
  /** The first one boots. */
  readonly disks: readonly ForeignDisk[];
  /** The description does not say which of several disks boots. */
  readonly isBootDiskGuessed?: boolean;
  readonly cdrom?: ForeignFile | undefined;
  readonly nics: readonly ForeignNic[];
  /** What Aether has no key for, each as a clause for a person. */
  readonly left: readonly string[];
}

export interface ForeignFile {
  /** Relative to the description. */
  readonly name: string;
  readonly isGzipped?: boolean;
  /** It comes in the pieces NAME.000000000, NAME.000000001 and so on. */
  readonly isChunked?: boolean;
}

export interface ForeignDisk {
  /** Undefined: an empty disk. */
  readonly file?: ForeignFile | undefined;
  /** With a file: the least that its content must have, or 0. */
  readonly bytes: number;
  /** Undefined: the description does not say. */
  readonly controller?: ForeignController | undefined;
}

export interface ForeignController {
  /** As the product calls it. */
  readonly name: string;
  /** The `disk_bus` that is the same hardware, if there is one. */
  readonly bus: "virtio" | "scsi" | "sata" | undefined;
}

export interface ForeignNic {
  /** Undefined: the product's NAT. */
  readonly network: string | undefined;
  readonly vlan?: string | undefined;
  readonly mac: string | undefined;
  /** As the product calls it. Empty: the description does not say. */
  readonly model: string;
}

/** The message may hold text of the imported file. */
export const cannotImport = (message: string, hint = "export the machine again, while it is switched off"): Failure =>
  new Failure(exit.failed, printable(message), printable(hint));
