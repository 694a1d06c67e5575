/** The thread of `storePack`. It writes the index of one pack beside it, durably, and ends. */
import { promises as files } from "node:fs";
import { basename, dirname } from "node:path";
import { workerData } from "node:worker_threads";
import { indexPack } from "isomorphic-git";

const pack = workerData as string;
const writeFile = (path: string, bytes: Uint8Array): Promise<void> => files.writeFile(path, bytes, { flush: true });

// `gitdir` is no repository, so a delta finds no base outside its pack. A rejection reaches the parent as the thread's error.
void indexPack({
  fs: { promises: { ...files, writeFile } },
  dir: dirname(pack),
  gitdir: dirname(pack),
  filepath: basename(pack),
});
