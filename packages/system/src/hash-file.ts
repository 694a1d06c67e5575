import { createHash, type Hash } from "node:crypto";
import { open } from "node:fs/promises";

/** SHA-256, in hexadecimal. */
export const hashFile = async (file: string): Promise<string> => (await readIntoHash(file)).digest("hex");

/** For a caller that hashes more than the file. */
export async function readIntoHash(file: string, pieceBytes = 1 << 20): Promise<Hash> {
  const digest = createHash("sha256");
  // All pieces use one buffer: a stream's would be garbage that glibc keeps.
  const piece = Buffer.allocUnsafeSlow(pieceBytes);
  const handle = await open(file);
  try {
    for (;;) {
      const { bytesRead } = await handle.read(piece, 0, pieceBytes, null);
      if (bytesRead === 0) return digest;
      digest.update(piece.subarray(0, bytesRead));
    }
  } finally {
    await handle.close();
  }
}
