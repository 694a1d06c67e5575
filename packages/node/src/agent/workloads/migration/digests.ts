/** The digests that a live migration compares. Both nodes hash the same blocks of their own disks in step, and tell each other. */
import { hash } from "node:crypto";
import { join } from "node:path";
import { blockBytes, type Block, type DigestBlocks } from "./comparison.ts";
import type { Control } from "./control.ts";
import { NbdClient, nbdSocket } from "./nbd.ts";

const zeros = Buffer.alloc(blockBytes);

/** That of a block of zeros is "". */
export const digestOf = (content: Buffer): string =>
  content.equals(zeros.subarray(0, content.length)) ? "" : hash("sha256", content, "base64");

/** The node's QEMU exports the drives. */
export function exchangeDigests(control: Control, runFolder: string, signal: AbortSignal): DigestBlocks {
  // Between nodes the zeros of a disk's last, shorter block are hashed. Both must do the same, whatever their releases.
  const digestForPeer = (content: Buffer): string => (content.equals(zeros) ? "" : hash("sha256", content, "base64"));
  const digest = digestOwnBlocks(runFolder, signal, digestForPeer);
  return async (blocks) => {
    const own = await digest(blocks);
    control.send({ t: "digests", digests: own });
    return { own, theirs: (await control.receive("digests")).digests };
  };
}

export function digestOwnBlocks(runFolder: string, signal: AbortSignal, digest = digestOf) {
  const readers = new Map<string, NbdClient>();
  const buffer = Buffer.alloc(blockBytes);
  return async (blocks: readonly Block[]): Promise<readonly string[]> => {
    const digests: string[] = [];
    for (const { drive, offset, bytes } of blocks) {
      const reader = readers.get(drive) ?? (await NbdClient.open(join(runFolder, nbdSocket), drive, signal));
      const content = buffer.subarray(0, bytes);
      readers.set(drive, reader);
      await reader.read(content, offset);
      digests.push(digest(content));
    }
    return digests;
  };
}
