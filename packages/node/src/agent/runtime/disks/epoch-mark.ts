/** The highest epoch that has written to a volume, kept beside its data (docs/internals/volumes.md). */
import { mkdir, open, readdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { compareEpochs, type Epoch } from "@aether/core/kernel/view";

const textOf = ({ generation, index }: Epoch): string => `${generation}.${index}`;

/** `place` is the volume's folder, or where that would be. */
export const markFolder = (place: string): string => `${place}@epoch`;

export const markOf = async (place: string): Promise<Epoch> => (await marksOf(place)).at(-1) ?? { generation: 0, index: 0 };

/** Raises the mark durably, or rejects. It writes before it reads, so of two claims at once the higher one stays. */
export async function claimEpoch(place: string, epoch: Epoch): Promise<void> {
  const folder = markFolder(place);
  // A restart needs no room on the disk.
  if (compareEpochs(await markOf(place), epoch) < 0) {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await writeFile(join(folder, textOf(epoch)), "", { flush: true });
    for (const path of [folder, dirname(folder)]) await syncPath(path);
  }
  await refuseOlder(place, epoch);
  for (const mark of await marksOf(place))
    if (compareEpochs(mark, epoch) < 0) await rm(join(folder, textOf(mark)), { force: true });
}

export async function refuseOlder(place: string, epoch: Epoch): Promise<void> {
  const mark = await markOf(place);
  if (compareEpochs(mark, epoch) <= 0) return;
  throw new Error(
    `the volume has had a writer of epoch ${textOf(mark)}, and refuses ${textOf(epoch)}; if that was another cluster's, delete ${markFolder(place)}`,
  );
}

export async function syncPath(path: string | Buffer): Promise<void> {
  const handle = await open(path);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** None if the folder is missing. Every other failure is one. */
export const namesOf = (folder: string): Promise<readonly string[]> =>
  readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
    return [];
  });

const marksOf = async (place: string): Promise<readonly Epoch[]> =>
  (await namesOf(markFolder(place)))
    .flatMap((name) => [...name.matchAll(/^(\d+)\.(\d+)$/g)])
    .map(([, generation, index]) => ({ generation: Number(generation), index: Number(index) }))
    .toSorted(compareEpochs);
