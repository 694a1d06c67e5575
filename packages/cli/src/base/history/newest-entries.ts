import { clientOf, type Api, type EntryAnswer } from "../context/api.ts";

const pageEntries = 1_000;

/**
 * The last `count` entries about a thing, oldest first. Members give pages only forwards, and a frequent job has hundreds of them. So
 * beyond one page this reads the end of the log, and twice as much each time, until that has enough.
 */
export async function newestEntries(api: Api, noun: string, id: string, count = pageEntries): Promise<readonly EntryAnswer[]> {
  const readPage = (after: number) => clientOf(api).log.history(noun, id, { query: { limit: pageEntries, from: after + 1 } });
  const readToEnd = async (after: number): Promise<readonly EntryAnswer[]> => {
    for (let newest: readonly EntryAnswer[] = []; ;) {
      const { entries } = await readPage(newest.at(-1)?.index ?? after);
      newest = [...newest, ...entries].slice(-count);
      if (entries.length < pageEntries) return newest;
    }
  };
  const { entries: oldest, index: logEnd } = await readPage(0);
  if (oldest.length < pageEntries) return oldest.slice(-count);
  const pageEnd = oldest.at(-1)!.index;
  for (let span = pageEntries; logEnd - span > pageEnd; span *= 2) {
    const newest = await readToEnd(logEnd - span);
    if (newest.length >= count) return newest;
  }
  return [...oldest, ...(await readToEnd(pageEnd))].slice(-count);
}
