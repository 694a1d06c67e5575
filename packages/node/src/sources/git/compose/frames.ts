/** A message between the leader and its converter is a length, and then that many bytes of V8's serializer. */
import { readSync } from "node:fs";
import { deserialize, serialize } from "node:v8";

const headerBytes = 4;

export function encodeFrame(message: unknown): Buffer {
  const body = serialize(message);
  const header = Buffer.alloc(headerBytes);
  header.writeUInt32BE(body.length);
  return Buffer.concat([header, body]);
}

/** The sender waits for an answer after each frame, so no chunk holds parts of two. */
export async function* readFrames(chunks: AsyncIterable<Buffer>): AsyncGenerator {
  let received = Buffer.alloc(0);
  for await (const chunk of chunks) {
    received = Buffer.concat([received, chunk]);
    if (received.length < headerBytes || received.length < headerBytes + received.readUInt32BE()) continue;
    yield deserialize(received.subarray(headerBytes));
    received = Buffer.alloc(0);
  }
}

export const readFrameSync = (descriptor: number): unknown =>
  deserialize(readExactly(descriptor, readExactly(descriptor, headerBytes).readUInt32BE()));

function readExactly(descriptor: number, bytes: number): Buffer {
  const buffer = Buffer.alloc(bytes);
  for (let filled = 0; filled < bytes;) {
    const count = readSync(descriptor, buffer, filled, bytes - filled, null);
    if (count === 0) throw new Error("the leader has gone");
    filled += count;
  }
  return buffer;
}
