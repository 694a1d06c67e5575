/** Replication by differences of files, for a volume that is a folder. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { listFolder } from "@aether/system/internal/durable-file";
import { replicaFolder } from "../drivers/folder.ts";
import { imageIn, restoredIn } from "../drivers/qcow2.ts";
import { removeTree } from "../../workloads/runtime/remove-tree.ts";
import type { Mirror, Source } from "./mirror.ts";
import { receiveFiles } from "./receive.ts";
import type { Records } from "./records.ts";
import { sendDisk, sendFirmware } from "./send-disk.ts";
import { sendFiles } from "./send.ts";
import { unpack, type Replace } from "./unpack.ts";
import { replaceFolder } from "../drivers/folder-content.ts";
import { setVolumeAside } from "../drivers/limited-folder.ts";
import { timeText } from "../drivers/content.ts";

export const fileMirror = (place: string, replace: Replace = (fill) => replaceFolder(place, fill)): Mirror => ({
  place,
  hasData: () => Promise.resolve(existsSync(place)),
  send: (records, source, signal) => sendFolder(records, place, source, signal),
  receive: (records, signal, set) => receiveFiles(records, place, signal, set),
  promote: (index, signal) => unpack(place, index, signal, replace),
  setAside: () => setVolumeAside(place, timeText()),
  dropCopy: () => removeTree(replicaFolder(place)),
  async remains() {
    const paths = (await listFolder(dirname(place))).toSorted().map((name) => join(dirname(place), name));
    return {
      aside: paths.filter((path) => path.startsWith(`${place}@aside-`)),
      copy: paths.filter((path) => path === replicaFolder(place)),
    };
  },
});

/** The copy holds the disk as a restored raw image, which the driver converts at the first start after a promotion. */
export const qcow2Mirror = (place: string): Mirror => ({
  ...fileMirror(place),
  async send(records, source, signal) {
    if (existsSync(restoredIn(place))) throw new Error("the volume is being restored");
    return sendDisk(
      records,
      { place, file: imageIn(place), format: "qcow2", path: restoredIn("/"), hasFiles: false },
      source,
      signal,
    );
  },
});

function sendFolder(records: Records, place: string, source: Source, signal: AbortSignal) {
  if (source.isOfFolders === true) return sendFiles(records, place, source, signal);
  const file = join(place, "disk.raw");
  // The volume for the state of a machine's firmware has no disk.
  if (source.together !== undefined && !existsSync(file)) return sendFirmware(records, place, source, signal);
  if (source.together !== undefined || source.machine?.() !== undefined)
    return sendDisk(records, { place, file, format: "raw", path: "/disk.raw", hasFiles: true }, source, signal);
  // A machine that starts meanwhile is not paused for the reading of its whole disk.
  const writer = () => {
    if (source.machine?.() !== undefined)
      throw new Error("the machine has started while its disk was read; the copy is tried again");
    return source.writer();
  };
  return sendFiles(records, place, { ...source, writer }, signal);
}
