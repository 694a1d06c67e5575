/** The digests that a live migration compares. Both nodes hash the same blocks of their own disks in step, and tell each other. */
import { hash } from "node:crypto";
import { join } from "node:path";
import { blockBytes, type DigestBlocks } from "./comparison.ts";
import type { Control } from "./control.ts";
import { NbdReader, nbdSocket } from "./nbd.ts";

/** The node's QEMU exports the drives. */
export function exchangeDigests(control: Control, runFolder: string, signal: AbortSignal): DigestBlocks {
  const readers = new Map<string, NbdReader>();
  const buffer = Buffer.alloc(blockBytes);
  const zeros = Buffer.alloc(blockBytes);
  return async (blocks) => {
    const own: string[] = [];
    for (const { drive, offset, bytes } of blocks) {
      const reader = readers.get(drive) ?? (await NbdReader.open(join(runFolder, nbdSocket), drive, signal));
      const content = buffer.subarray(0, bytes);
      readers.set(drive, reader);
      await reader.read(content, offset);
      own.push(content.equals(zeros) ? "" : hash("sha256", content, "base64"));
    }
    control.send({ t: "digests", digests: own });
    return { own, theirs: (await control.receive("digests")).digests };
  };
}
