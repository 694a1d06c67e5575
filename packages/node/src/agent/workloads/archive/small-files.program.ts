/**
 * The thread that writes batches of small files. It answers each batch once that is written.
 */
import type { SmallFile } from "./small-files.ts";

const fs = process.getBuiltinModule("node:fs");
const parent = process.getBuiltinModule("node:worker_threads").parentPort!;

parent.on("message", ({ files, content }: { files: readonly SmallFile[]; content: Uint8Array }) => {
  for (const { place, mode, start, end } of files) {
    const file = fs.openSync(place, "w");
    for (let at = start; at < end;) at += fs.writeSync(file, content, at, end - at);
    fs.fchmodSync(file, mode);
    fs.closeSync(file);
  }
  parent.postMessage("written", []);
});
