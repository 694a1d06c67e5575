/** Writes a large file while its next bytes are being read and hashed. */
import { open } from "node:fs/promises";
import { pipeline } from "node:stream/promises";
import { chunkBytes } from "./verified.ts";

/** One sync of gigabytes at the end would leave the disk idle until then, and then stall the log of a member on the same disk. */
const syncEveryBytes = 16 << 20;

/** The bytes are durable when it resolves. The name is not. */
export async function writeSynced(
  path: string,
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  mode = 0o666,
): Promise<void> {
  const file = await open(path, "w", mode);
  async function* syncing(): AsyncGenerator<Uint8Array> {
    let sync = Promise.resolve();
    let bytes = 0;
    for await (const chunk of chunks) {
      yield chunk;
      if ((bytes += chunk.length) < syncEveryBytes) continue;
      // Each is awaited, because Linux reports a lost write to one sync only.
      await sync;
      sync = file.datasync();
      bytes = 0;
      sync.catch(() => undefined);
    }
    await sync;
  }
  await pipeline(syncing(), file.createWriteStream({ flush: true, highWaterMark: 4 * chunkBytes }));
}
