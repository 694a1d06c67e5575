/** The primary's end of a copy. */
import { existsSync } from "node:fs";
import { markOf } from "../runtime/disks/epoch-mark.ts";
import { addEntry, chunksOf, filesOf, hole, isSameListing, type Entry, type Listing } from "./listing.ts";
import { pass } from "./pass.ts";
import { whilePaused, type Writer } from "./pause.ts";
import type { Records } from "./records.ts";

export interface Source {
  readonly folder: string;
  readonly maxPauseMs: number;
  /** The task that runs with the volume now. */
  readonly writer: () => Writer | undefined;
}

/** Resolves when the replica has synced the state of a moment at least `afterMs` after the call. */
export async function sendCopy(records: Records, { folder, maxPauseMs, writer }: Source, signal: AbortSignal) {
  const began = performance.now();
  if (!existsSync(folder)) throw new Error("the volume's data is missing");
  await records.write("epoch", JSON.stringify(await markOf(folder)));
  let { listing, held } = await inventory(records);
  let afterMs = 0;
  const onChunk = async (digest: string, bytes: Buffer): Promise<void> => {
    if (!held.has(digest)) await records.write("chunk", bytes);
    held.add(digest);
  };
  /** True if it finds what the pass before has found. */
  const repeat = async (pause?: AbortSignal): Promise<boolean> => {
    const before = listing;
    afterMs = Math.floor(performance.now() - began);
    listing = await pass(folder, {
      before,
      onChunk,
      isPaused: pause !== undefined,
      signal: AbortSignal.any([signal, pause ?? signal]),
    });
    return isSameListing(before, listing);
  };

  await repeat();
  await records.writeListing(listing);
  await records.write("draft");
  held = chunksOf(listing);
  if (!(await repeat())) {
    const task = writer();
    const inPause = async (over: AbortSignal, isWhole: boolean): Promise<boolean> =>
      (await repeat(over)) || (isWhole && writer()?.pid === task?.pid) || (await repeat(over)) || repeat(over);
    const isStill = task === undefined ? await repeat() : await whilePaused(task, maxPauseMs, inPause);
    if (!isStill) throw new Error("a process that the agent cannot pause keeps changing the files");
  }
  await records.writeListing(listing);
  await records.write("done");
  await records.read("done");
  return { afterMs, bytes: filesOf(listing).reduce((sum, { size }) => sum + size, 0) };
}

/** The replica's chunks, and those of its entries that are whole. */
async function inventory(records: Records): Promise<{ listing: Listing; held: Set<string> }> {
  const [listing, held] = [new Map<string, Entry>(), new Set<string>()];
  for (;;) {
    const { type, content } = await records.read("entry", "have", "done");
    if (type === "done") break;
    if (type === "have") held.add(content.toString());
    else addEntry(listing, content.toString());
  }
  for (const { path, chunks } of filesOf(listing))
    if (chunks.some((chunk) => chunk !== hole && !held.has(chunk))) listing.delete(path);
  return { listing, held };
}
