/**
 * The primary's end of the copy of a large file, one segment at a time (docs/internals/storage.md).
 * segment-store.ts is the other.
 */
import { hash } from "node:crypto";
import type { Chunks } from "./disk-chunks.ts";
import { chunkBytes, digestOfChunk, hole, segmentation, segmented } from "./listing.ts";
import type { Records } from "./records.ts";

/** The record `segment`. `base` is the digest of the list that is to be changed, or `hole`. */
export interface SegmentRequest {
  readonly path: string;
  readonly at: number;
  readonly base: string;
}

/** The record `have` that answers it. */
export interface SegmentAnswer {
  readonly list: readonly string[];
  readonly held: readonly string[];
}

export class SegmentSender {
  readonly #records: Records;
  readonly #isUnderstood: boolean;

  /** `held` is what the replica has said that it has. */
  constructor(records: Records, held: ReadonlySet<string>) {
    this.#records = records;
    this.#isUnderstood = held.has(segmented);
  }

  takes = (sizeBytes: number): boolean => this.#isUnderstood && sizeBytes > segmentation.aboveBytes;

  /** Resolves with the segments that `before` becomes by these chunks, which come in their order. What `before` lacks is zeros. */
  async send(path: string, sizeBytes: number, before: readonly string[], chunks: Chunks): Promise<readonly string[]> {
    const length = Math.ceil(sizeBytes / chunkBytes / segmentation.chunks);
    const segments = Array.from({ length }, (_, at) => before[at] ?? hole);
    let open: { readonly at: number; readonly list: string[]; readonly held: Set<string> } | undefined;
    const close = async (): Promise<void> => {
      if (open === undefined) return;
      const text = JSON.stringify(open.list);
      segments[open.at] = hash("sha256", text);
      open = undefined;
      await this.#records.write("list", text);
    };
    for await (const [index, bytes] of chunks) {
      const at = Math.floor(index / segmentation.chunks);
      const digest = digestOfChunk(bytes);
      if (open?.at !== at) await close();
      if (open === undefined && digest === hole && segments[at] === hole) continue;
      open ??= await this.#open({ path, at, base: segments[at] ?? hole });
      if (digest !== hole && !open.held.has(digest)) await this.#records.write("chunk", bytes);
      open.held.add(digest);
      open.list[index % segmentation.chunks] = digest;
    }
    await close();
    return segments;
  }

  async #open(request: SegmentRequest) {
    await this.#records.write("segment", JSON.stringify(request));
    const { list, held } = JSON.parse((await this.#records.read("have")).content.toString()) as SegmentAnswer;
    return {
      at: request.at,
      list: Array.from({ length: segmentation.chunks }, (_, at) => list[at] ?? hole),
      held: new Set(held),
    };
  }
}
