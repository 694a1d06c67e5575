/** Replication by differences of files, for a volume that is a folder. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { listNames } from "../drivers/epoch-mark.ts";
import { replicaFolder } from "../drivers/folder.ts";
import { removeTree } from "../../workloads/runtime/remove-tree.ts";
import type { Mirror } from "./mirror.ts";
import { receiveFiles } from "./receive.ts";
import { sendFiles } from "./send.ts";
import { moveAway, unpack } from "./unpack.ts";

export const fileMirror = (place: string): Mirror => ({
  place,
  hasData: () => Promise.resolve(existsSync(place)),
  send: (records, source, signal) => sendFiles(records, place, source, signal),
  receive: (records) => receiveFiles(records, place),
  promote: (index, signal) => unpack(place, index, signal),
  setAside: () => moveAway(place),
  dropCopy: () => removeTree(replicaFolder(place)),
  async remains() {
    const paths = (await listNames(dirname(place))).toSorted().map((name) => join(dirname(place), name));
    return {
      aside: paths.filter((path) => path.startsWith(`${place}@aside-`)),
      copy: paths.filter((path) => path === replicaFolder(place)),
    };
  },
});
