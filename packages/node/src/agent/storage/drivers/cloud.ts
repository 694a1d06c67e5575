/** Volumes as folders on a cloud disk, which ../cloud-disks/ mounts. It checks no room, because the disk grows with its volumes. */
import { diskAtLocation } from "@aether/core/internal/storage/cloud-disk/order";
import { isInstalled } from "../../workloads/runtime/tool.ts";
import { isOnAbsentDisk } from "../cloud-disks/wait.ts";
import { SharedDriver } from "./shared-folder.ts";

export class CloudDriver extends SharedDriver {
  readonly #location: string;

  constructor(location = "") {
    super(location);
    this.#location = location;
  }

  /** Whether the node can mount disks. It gets this one only after it has won the auction. */
  override probe(): Promise<string | null> {
    if (process.getuid?.() !== 0) return Promise.resolve("cloud disks need an agent that runs as root");
    return Promise.resolve(isInstalled("mkfs.xfs") ? null : "mkfs.xfs is not installed; Debian has it in xfsprogs");
  }

  override async placeOf(id: string): Promise<string> {
    if (!isOnAbsentDisk({ driver: "cloud", location: this.#location })) return super.placeOf(id);
    throw new Error(`the cloud disk ${diskAtLocation(this.#location)} is not mounted on this node; aether health shows why`);
  }
}
