/**
 * The primary's end of a copy of files. It reads the volume in passes, and sends the chunks that the replica lacks. If two successive passes
 * find the same content, that content is a consistent snapshot. If the first two differ, its writers are paused for a third.
 */
import { addEntry, bytesOf, chunksOf, filesOf, hole, isSameListing, type Entry, type Listing } from "./listing.ts";
import type { Source } from "./mirror.ts";
import { readMoment, type Moment } from "./changed-paths.ts";
import { pass, unreadStamp } from "./pass.ts";
import { hasNewWriter, whileAllPaused, type Writer } from "./pause.ts";
import type { Records } from "./records.ts";
import { SegmentSender } from "./segments.ts";
import { Spool } from "./spool.ts";
import { alone } from "./copy-set.ts";

/** A folder whose first pass is made. */
interface FolderReader {
  readonly source: Source;
  readonly makePass: (pause?: AbortSignal) => Promise<boolean>;
  /** From then on new chunks wait on the disk, so that a pause does not wait for the network. */
  readonly beginSpooling: () => Promise<void>;
}

export async function sendFiles(records: Records, folder: string, source: Source, signal: AbortSignal) {
  const began = performance.now();
  let { listing, held } = await inventory(records);
  const segments = new SegmentSender(records, held);
  let afterMs = 0;
  let spool: Spool | undefined;
  let isSecondPass = false;
  let lastFullPass: Moment | undefined;
  const onChunk = async (digest: string, bytes: Buffer, settled: boolean): Promise<void> => {
    // The second pass sends nothing of a file that is still changing: if the chunk is new, the paused pass reads it again.
    if (isSecondPass && !settled) return;
    if (!held.has(digest) && (await spool?.add(bytes)) !== true) await records.write("chunk", bytes);
    held.add(digest);
  };
  /** Makes one pass. True if it finds what the pass before has found. */
  const makePass = async (pause?: AbortSignal): Promise<boolean> => {
    const before = listing;
    afterMs = Math.floor(performance.now() - began);
    if (pause === undefined) lastFullPass = readMoment();
    listing = await pass(folder, {
      before,
      onChunk,
      segments,
      withAttributes: true,
      isPaused: pause !== undefined,
      changedSince: pause && lastFullPass,
      signal: AbortSignal.any([signal, pause ?? signal]),
    });
    return isSameListing(before, listing);
  };

  await makePass();
  await records.writeListing(listing);
  await records.write("draft");
  held = chunksOf(listing);
  isSecondPass = true;
  const beginSpooling = async (): Promise<void> => {
    isSecondPass = false;
    spool = await Spool.beside(folder);
  };
  try {
    await (source.together ?? alone)("moment", { source, makePass, beginSpooling }, readOneMoment);
    for await (const bytes of spool?.chunks() ?? []) await records.write("chunk", bytes);
  } finally {
    await spool?.close();
  }
  const unread = [...listing.values()].find(({ stamp }) => stamp.startsWith(unreadStamp));
  if (unread !== undefined)
    throw new Error(`tar cannot read the attributes of ${JSON.stringify(bytesOf(unread.path).toString())}`);
  await records.writeListing(listing);
  await records.write("done");
  await records.read("done");
  return { afterMs, bytes: filesOf(listing).reduce((sum, { size }) => sum + size, 0) };
}

/** All folders end one pass before any begins the next, so passes that agree show the moment between them. */
async function readOneMoment(folders: readonly FolderReader[]): Promise<void> {
  const makePass = async (pause?: AbortSignal): Promise<boolean> => {
    let isSame = true;
    for (const folder of folders) if (!(await folder.makePass(pause))) isSame = false;
    return isSame;
  };
  if (await makePass()) return;
  // A task that writes to two of the folders is paused once.
  const listWriters = () => [
    ...new Map(folders.flatMap(({ source }) => writersOf(source)).map((task) => [task.pid, task])).values(),
  ];
  const tasks = listWriters();
  // One pass is enough if the tasks are frozen, and none has been added or replaced. Otherwise two successive passes must agree, within three.
  const inPause = async (pauseEnded: AbortSignal, isFrozen: boolean): Promise<boolean> =>
    (await makePass(pauseEnded)) ||
    (isFrozen && !hasNewWriter(tasks, listWriters())) ||
    (await makePass(pauseEnded)) ||
    makePass(pauseEnded);
  for (const folder of folders) await folder.beginSpooling();
  // The writers of every folder are paused, so the strictest limit holds.
  const maxPauseMs = Math.min(...folders.map(({ source }) => source.maxPauseMs));
  const isStill = tasks.length === 0 ? await makePass() : await whileAllPaused(tasks, maxPauseMs, inPause);
  if (!isStill) throw new Error("a process that the agent cannot pause keeps changing the files");
}

function writersOf({ writer, writers }: Source): readonly Writer[] {
  // `writer` is asked in any case, since it rejects a machine that has started meanwhile.
  const first = writer();
  return first === undefined ? [] : (writers?.() ?? [first]);
}

/** Reads what the replica has: the digests of its chunks, and its listing without the files of which it lacks a chunk. */
export async function inventory(records: Records): Promise<{ listing: Listing; held: Set<string> }> {
  const listing = new Map<string, Entry>();
  const held = new Set<string>();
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
