/** Writes to a disk or a partition. Each function returns when the bytes are on the medium. */
import { open } from "node:fs/promises";
import { InstallFault } from "../fault.ts";
import { mib } from "./layout.ts";

export interface Extent {
  readonly start: number;
  readonly bytes: number;
}

export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
/** How much of a step's work is done. */
export type Progress = (bytes: number, total: number) => void;

const batchBytes = 4 * mib;
/** Keeps progress true, and the last sync short. */
const syncBytes = 256 * mib;

/** Returns how many bytes it wrote. More than the extent takes is a fault, and nothing is written past it. */
export async function writeExtent(path: string, extent: Extent, chunks: Chunks, progress: Progress): Promise<number> {
  const file = await open(path, "r+");
  let written = 0;
  let synced = 0;
  let batched = 0;
  let batch: Uint8Array[] = [];
  const flush = async (): Promise<void> => {
    const { bytesWritten } = await file.writev(batch, extent.start + written);
    if (bytesWritten !== batched) throw new Error(`${path} took only a part of a write`);
    written = written + batched;
    batched = 0;
    batch = [];
    if (written - synced >= syncBytes) await file.datasync().then(() => (synced = written));
    progress(written, extent.bytes);
  };
  try {
    for await (const chunk of chunks) {
      if (written + batched + chunk.length > extent.bytes)
        throw new InstallFault("the system is larger than it says", "build or fetch the image again");
      batch.push(chunk);
      if ((batched += chunk.length) >= batchBytes || batch.length >= 512) await flush();
    }
    if (batched > 0) await flush();
    await file.sync();
    return written;
  } finally {
    await file.close();
  }
}

export function* zeros(bytes: number): Generator<Uint8Array> {
  const block = Buffer.alloc(Math.min(bytes, batchBytes));
  for (let left = bytes; left > 0; left -= block.length) yield block.subarray(0, left);
}
