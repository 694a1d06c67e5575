import { createHash, type Hash } from "node:crypto";
import { createReadStream } from "node:fs";

/** SHA-256, in hexadecimal. */
export const hashFile = async (file: string): Promise<string> => (await readIntoHash(file)).digest("hex");

/** For a caller that hashes more than the file. */
export async function readIntoHash(file: string, pieceBytes = 1 << 20): Promise<Hash> {
  const digest = createHash("sha256");
  for await (const chunk of createReadStream(file, { highWaterMark: pieceBytes })) digest.update(chunk as Buffer);
  return digest;
}
