/** The replica's end of a copy. */
import type { Epoch } from "@aether/core/kernel/view";
import { claimEpoch } from "../runtime/disks/epoch-mark.ts";
import { addEntry, type Entry } from "./listing.ts";
import type { Records } from "./records.ts";
import { ReplicaStore } from "./store.ts";

/** `place`: where the volume's folder would be. Until it resolves, the copy before stays whole. */
export async function receiveCopy(records: Records, place: string): Promise<void> {
  const { generation, index } = JSON.parse((await records.read("epoch")).content.toString()) as Epoch;
  if (![generation, index].every(Number.isSafeInteger)) throw new Error("the sender has named no epoch");
  await claimEpoch(place, { generation, index });
  const store = new ReplicaStore(place);
  // One that is missing or damaged only makes the primary read everything.
  await records.writeListing(await store.listing().catch(() => new Map()));
  for (const digest of await store.inventory()) await records.write("have", digest);
  await records.write("done");
  await store.dropNewBesides(await receivePass(records, store, "draft"));
  await store.commit(await receivePass(records, store, "done"));
  await records.write("done");
  await records.end();
}

async function receivePass(records: Records, store: ReplicaStore, last: "draft" | "done") {
  const listing = new Map<string, Entry>();
  for (;;) {
    const { type, content } = await records.read("chunk", "entry", last);
    if (type === last) return listing;
    if (type === "chunk") await store.add(content);
    else addEntry(listing, content.toString());
  }
}
