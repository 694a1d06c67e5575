/** A large file in a bucket: each chunk is one encrypted object. The reader of the file checks its digest. */
import { basename } from "node:path/posix";
import { buffer } from "node:stream/consumers";
import { Refused } from "./remote-faults.ts";
import type { SealedBucket } from "./sealed-bucket.ts";

/** `ref` is the file's name at a git server, which ends with its digest. */
const folderOf = ({ keyId }: SealedBucket, ref: string): string => `artifacts-${keyId}/${basename(ref)}/`;

/** Sends those of the chunks that the bucket lacks. */
export async function pushBucketChunks(
  bucket: SealedBucket,
  ref: string,
  chunks: readonly number[],
  read: (chunk: number) => AsyncIterable<Uint8Array>,
): Promise<void> {
  const folder = folderOf(bucket, ref);
  const present = new Set((await bucket.list(folder)).map(({ path }) => path));
  for (const chunk of chunks) {
    const path = `${folder}${chunk}.age`;
    if (!present.has(path)) await bucket.put(path, await buffer(await bucket.encrypt("artifacts", read(chunk))));
  }
}

export async function readBucketChunk(bucket: SealedBucket, ref: string, chunk: number): Promise<Buffer> {
  const [object] = await bucket.list(`${folderOf(bucket, ref)}${chunk}.age`);
  if (object === undefined) throw new Refused("it has no whole copy");
  return buffer(bucket.read("artifacts", object));
}
