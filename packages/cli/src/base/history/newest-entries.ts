import { clientOf, type Api, type EntryAnswer } from "../context/api.ts";

const pageEntries = 1_000;

/** The last `count` entries about a thing, oldest first. */
export async function newestEntries(api: Api, noun: string, id: string, count = pageEntries): Promise<readonly EntryAnswer[]> {
  for (let newest: readonly EntryAnswer[] = []; ;) {
    const { entries } = await clientOf(api).log.history(noun, id, {
      query: { limit: pageEntries, from: (newest.at(-1)?.index ?? 0) + 1 },
    });
    newest = [...newest, ...entries].slice(-count);
    if (entries.length < pageEntries) return newest;
  }
}
