import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Api, EntryAnswer, HistoryAnswer } from "../context/api.ts";

const pageEntries = 1_000;

/** The last `count` entries about a thing, oldest first. */
export async function newestEntries(api: Api, noun: string, id: string, count = pageEntries): Promise<readonly EntryAnswer[]> {
  for (let newest: readonly EntryAnswer[] = []; ;) {
    const path = `${apiPaths.log.history(noun, id)}?limit=${pageEntries}&from=${(newest.at(-1)?.index ?? 0) + 1}`;
    const { entries } = await api.call<HistoryAnswer>("GET", path);
    newest = [...newest, ...entries].slice(-count);
    if (entries.length < pageEntries) return newest;
  }
}
