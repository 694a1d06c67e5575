/**
 * The replica's end of a copy of files (send.ts is the other). It tells the primary what it has, and then receives two listings, each after its
 * new chunks: a "draft" from the first pass, and the final one, which it commits.
 */
import { expectAttributesToFit } from "./attributes.ts";
import { addEntry, segmented, type Entry } from "./listing.ts";
import type { ReceivedSet } from "./mirror.ts";
import { noteUnpackedBytes } from "./promotion-room.ts";
import type { Records } from "./records.ts";
import { SegmentReceiver } from "./segment-store.ts";
import { drawSample, ReplicaStore } from "./store.ts";

export async function receiveFiles(records: Records, place: string, signal: AbortSignal, set?: ReceivedSet): Promise<void> {
  const store = new ReplicaStore(place);
  const sample = drawSample();
  // A listing that is missing or damaged only makes the primary read everything.
  const segments = new SegmentReceiver(store, await store.listing().catch(() => new Map()), sample);
  await records.writeListing(await segments.inspect());
  for (const digest of [segmented, ...(await store.inventory(sample))]) await records.write("have", digest);
  await records.write("done");
  const draft = await receivePass(records, store, segments, "draft");
  await Promise.all([store.dropNewBesides(draft), segments.dropBesides(draft)]);
  const listing = await receivePass(records, store, segments, "done");
  segments.check(listing);
  await expectAttributesToFit(listing, store.path, signal);
  await (set === undefined ? store.commit(listing) : store.commitTogether(listing, set.marker, set.together));
  await segments.tidy(listing);
  await noteUnpackedBytes(place, listing);
  await records.write("done");
  await records.end();
}

async function receivePass(records: Records, store: ReplicaStore, segments: SegmentReceiver, last: "draft" | "done") {
  const listing = new Map<string, Entry>();
  for (;;) {
    const { type, content } = await records.read("chunk", "entry", "segment", last);
    if (type === last) return listing;
    if (type === "chunk") await store.add(content);
    else if (type === "segment") await segments.receive(records, content);
    else addEntry(listing, content.toString());
  }
}
