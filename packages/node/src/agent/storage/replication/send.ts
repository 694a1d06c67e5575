/** The primary's end of a copy of files. */
import { addEntry, chunksOf, filesOf, hole, isSameListing, type Entry, type Listing } from "./listing.ts";
import type { Source } from "./mirror.ts";
import { pass } from "./pass.ts";
import { whilePaused } from "./pause.ts";
import type { Records } from "./records.ts";
import { Spool } from "./spool.ts";

export async function sendFiles(records: Records, folder: string, { maxPauseMs, writer }: Source, signal: AbortSignal) {
  const began = performance.now();
  let { listing, held } = await inventory(records);
  let afterMs = 0;
  let spool: Spool | undefined;
  let isSecond = false;
  const onChunk = async (digest: string, bytes: Buffer, settled: boolean): Promise<void> => {
    // If the chunk is new, a third pass follows, and reads this busy file again.
    if (isSecond && !settled) return;
    if (!held.has(digest) && (await spool?.add(bytes)) !== true) await records.write("chunk", bytes);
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
  isSecond = true;
  if (!(await repeat())) {
    isSecond = false;
    const task = writer();
    const inPause = async (over: AbortSignal, isWhole: boolean): Promise<boolean> =>
      (await repeat(over)) || (isWhole && writer()?.pid === task?.pid) || (await repeat(over)) || repeat(over);
    spool = await Spool.beside(folder);
    try {
      const isStill = task === undefined ? await repeat() : await whilePaused(task, maxPauseMs, inPause);
      if (!isStill) throw new Error("a process that the agent cannot pause keeps changing the files");
      for await (const bytes of spool.chunks()) await records.write("chunk", bytes);
    } finally {
      await spool.close();
    }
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
