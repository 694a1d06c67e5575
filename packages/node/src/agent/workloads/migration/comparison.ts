/**
 * Compares a machine's disks with their mirrors, on this node or another. A mirror is synchronous, so a block that was once equal stays so,
 * and only the others are compared in the pause.
 */
import { createHash, hash } from "node:crypto";
import { noDisksDigest } from "@aether/core/internal/migration/vm/protocol";

export interface DiskSize {
  readonly id: string;
  readonly bytes: number;
}

export interface Block {
  readonly drive: string;
  readonly offset: number;
  readonly bytes: number;
}

/** Of the same blocks on both sides. */
export type DigestBlocks = (blocks: readonly Block[]) => Promise<Record<"own" | "theirs", readonly string[]>>;

export interface Comparison {
  /** Of the blocks that were equal. Null without disks. */
  readonly checksum: string | null;
  /** The blocks that have never been equal. */
  readonly unequal: readonly Block[];
}

export const blockBytes = 2 ** 20;
/** So many blocks may be left to compare in the pause. */
export const unequalMax = 256;
/** Their digests fit into one line of a connection. */
const batchBlocks = 256;
/** The two sides of a block are read at different moments, and the guest may write to it in between. */
const triesMax = 10;

/** While the guest runs. `onBatch` gets the bytes that are done and the blocks that differ, and may throw. */
export async function compareAll(
  disks: readonly DiskSize[],
  digest: DigestBlocks,
  onBatch?: (doneBytes: number, unequal: readonly Block[]) => void,
): Promise<Comparison> {
  const checksum = createHash("sha256");
  const unequal = new Array<Block>();
  let doneBytes = 0;
  for (const { id: drive, bytes: diskBytes } of disks)
    for (let start = 0; start < diskBytes; start += batchBlocks * blockBytes) {
      const bytes = Math.min(batchBlocks * blockBytes, diskBytes - start);
      let blocks: readonly Block[] = Array.from({ length: Math.ceil(bytes / blockBytes) }, (_, at) => ({
        drive,
        offset: start + at * blockBytes,
        bytes: Math.min(blockBytes, bytes - at * blockBytes),
      }));
      for (let tries = 0; tries < triesMax && blocks.length > 0; tries++) {
        const { own, theirs } = await digest(blocks);
        for (const [at, block] of blocks.entries()) if (own[at] === theirs[at]) checksum.update(formatBlock(block, own[at]));
        blocks = blocks.filter((_, at) => own[at] !== theirs[at]);
      }
      unequal.push(...blocks);
      doneBytes += bytes;
      onBatch?.(doneBytes, unequal);
    }
  return { checksum: disks.length === 0 ? null : checksum.digest("hex"), unequal };
}

/** When the guest stands still and the mirrors have all. Resolves with each side's SHA-256 of all blocks, as it has last read them. */
export async function compareRest({ checksum, unequal }: Comparison, digest: DigestBlocks) {
  const { own, theirs } = unequal.length === 0 ? { own: [], theirs: [] } : await digest(unequal);
  const sum = (digests: readonly string[]): string =>
    checksum === null
      ? noDisksDigest
      : hash("sha256", checksum + unequal.map((each, at) => formatBlock(each, digests[at])).join(""));
  return { own: sum(own), theirs: sum(theirs), unequal: unequal.filter((_, at) => own[at] !== theirs[at]) };
}

const formatBlock = ({ drive, offset }: Block, digest: string | undefined): string => `${drive} ${offset} ${digest}\n`;
