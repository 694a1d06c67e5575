import { open } from "node:fs/promises";

/**
 * Reads a file from `offset` into one buffer, so each part is valid only until the next is asked for. A stream allocates every part, and
 * collecting those costs more CPU time than the reading.
 */
export async function* readParts(path: string, offset = 0, partBytes = 1 << 20): AsyncGenerator<Uint8Array> {
  const file = await open(path);
  try {
    const buffer = Buffer.allocUnsafe(partBytes);
    for (let at = offset; ;) {
      const { bytesRead } = await file.read(buffer, 0, partBytes, at);
      if (bytesRead === 0) return;
      at += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  } finally {
    await file.close();
  }
}
