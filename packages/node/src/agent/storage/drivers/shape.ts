/** Size and type of volumes on ZFS and LVM. */
import { runTool } from "../../workloads/runtime/tool.ts";
import { slow, type Disk } from "./content.ts";

const MiB = 2 ** 20;

/** A multiple of every block size, with room for a file system's own data. */
export const wholeMiB = (bytes: number): number => Math.max(8, Math.ceil(bytes / MiB)) * MiB;

/** A volume keeps the type that it was made with. Only a machine can use both. */
export function checkType(type: Disk["type"], prefer: Disk["type"]): void {
  if (type === "device" && prefer === "folder")
    throw new Error("the volume is a virtual machine's disk and cannot be a folder; give the new volume another name");
}

/** `sparse` skips zeros, for a device that reads as zeros. */
export async function copyDevice(
  from: string,
  to: string,
  { sparse, signal }: { sparse?: true; signal?: AbortSignal | undefined } = {},
): Promise<void> {
  const words = [`if=${from}`, `of=${to}`, "bs=1M", `conv=notrunc,fsync${sparse ? ",sparse" : ""}`];
  await runTool("dd", words, { ...slow, ...(signal && { signal }) });
}
