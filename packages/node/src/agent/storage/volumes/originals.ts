/**
 * Keeps a restored copy from writing into its original. Data may hold its volume's real path, as a link or in a file, if its process had no
 * stable path: under an agent without root, or as root with a volume that has kept that path. The copy's process sees the copy at that path.
 */
import { basename, dirname, join } from "node:path";
import { volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { View } from "../../ports.ts";
import { isInMountFolder } from "../../workloads/runtime/stable-paths.ts";
import { exitsWithZero, runTool } from "../../workloads/runtime/tool.ts";
import { slow, type Disk } from "../drivers/content.ts";
import type { DataNotes } from "../drivers/data-notes.ts";
import { isFolder } from "../drivers/folder-content.ts";

/** A note's name has at most 255 bytes. */
const noteCharsMax = 240;

/**
 * Call it before the copy in `stage` takes its place. A note holds the original's id, or its folder as the copy's links name it: two agents may
 * share a host, and each knows only its own volumes. The original may itself be a copy.
 */
export async function noteOriginal(copy: DataNotes, stage: Disk, original: string, notesOfOriginal: DataNotes): Promise<void> {
  if (stage.type !== "folder") return;
  const script = `find "$0" -lname "/*/$1*" -printf '%l/\\n' | grep -F "/$1/" | sed "s,/$1/.*,/$1," | sort -u | head -n 8`;
  const linked = await runTool("sh", ["-c", script, `${stage.path}/`, original], slow);
  const folders = linked.split("\n").filter((path) => path.startsWith("/") && basename(path) === original);
  const values = [original, ...folders.map(encodeURIComponent), ...(await notesOfOriginal.values("copy-of"))];
  for (const value of values) if (value.length <= noteCharsMax) await copy.add("copy-of", value);
}

/** The folders at which the process must see the copy in `folder`. Rejects if the data names one of them, and the node cannot arrange that. */
export async function findOriginals(
  view: View,
  assignment: Assignment,
  notes: DataNotes,
  folder: string,
): Promise<readonly string[]> {
  const { workload, slot, template } = assignment;
  const own = template.volumes.map((entry) => volumeIdOf(workload, slot, entry));
  // The view lacks an original that is removed, or is on shared storage and used from another node.
  const folderOf = (id: string): string => volumesInView.get(view, id)?.processPaths?.path ?? join(dirname(folder), id);
  const noted = (await notes.values("copy-of")).map(decodeURIComponent);
  const originals: string[] = [];
  for (const path of new Set(noted.map((each) => (each.startsWith("/") ? each : folderOf(each))))) {
    // A workload that names the original too is meant to reach it.
    if (!own.includes(basename(path)) && !isInMountFolder(path) && (await isFolder(path))) originals.push(path);
  }
  if (originals.length === 0 || (await canMount(folder))) return originals;
  for (const path of originals)
    if (await holdsPath(folder, path))
      throw new Error(
        `the restored data names ${path}, and would write into that volume; use another node, or run the agent as root`,
      );
  return [];
}

function canMount(folder: string): Promise<boolean> {
  const asRoot = process.getuid?.() === 0 ? [] : ["--map-root-user"];
  return succeeds(runTool("unshare", ["--mount", ...asRoot, "mount", "-n", "--bind", folder, folder]));
}

async function holdsPath(folder: string, path: string): Promise<boolean> {
  const script = `{ find "$0" -type l -printf '%l\\n' | grep -qF -- "$1"; } || grep -rqF -- "$1" "$0"`;
  return exitsWithZero(runTool("sh", ["-c", script, `${folder}/`, path], slow));
}
