/** A root disk that is no volume, between two placements of its machine (docs/internals/workloads.md). */
import { existsSync } from "node:fs";
import { mkdir, rename } from "node:fs/promises";
import { join } from "node:path";
import { firmwareFiles } from "@aether/core/internal/workloads/spec/firmware";
import { syncFolder } from "@aether/system/internal/durable-file";
import { move } from "../remove-tree.ts";
import { keptFolder, listPredecessors } from "../kept-files.ts";
import type { Task } from "../runtime.ts";
import { runTool } from "../tool.ts";
import type { DiskFile } from "./disks.ts";
import { stateFolder } from "./firmware.ts";

export interface KeptRoot extends DiskFile {
  readonly folder: string;
}

const formats = ["qcow2", "raw"] as const;

/** The name states the format. A guest can write a qcow2 header onto its raw disk, so the content must not decide. */
const fileIn = (folder: string, format: DiskFile["format"]): string => join(folder, `root.${format}`);

/** With UEFI's variables and the TPM's state, without which the disk may not boot. */
export async function setRootAside(task: Task, root: DiskFile): Promise<void> {
  const folder = keptFolder(task);
  await mkdir(folder, { recursive: true });
  for (const name of Object.values(firmwareFiles))
    if (existsSync(join(task.folder, name))) await rename(join(task.folder, name), join(folder, name));
  if (existsSync(root.file)) await rename(root.file, fileIn(folder, root.format));
  await syncFolder(folder);
}

/** The oldest disk is the one that the guest has written to, unless a newer placement has taken it. */
export function findKeptRoot(task: Task): KeptRoot | undefined {
  const folders = listPredecessors(task).map((place) => keptFolder(place));
  const candidates = folders.flatMap((folder) => formats.map((format) => ({ folder, format, file: fileIn(folder, format) })));
  return candidates.findLast(({ file }) => existsSync(file));
}

export async function copyKeptFirmware(task: Task, { folder }: KeptRoot): Promise<void> {
  for (const name of Object.values(firmwareFiles).filter((each) => existsSync(join(folder, each)))) {
    const file = join(stateFolder(task), name);
    await runTool("install", ["-m", "600", "--", join(folder, name), `${file}.new`]);
    await move(`${file}.new`, file);
  }
}
