/** `aether diff --from`: compares the worlds of two moments, and finds in the log between them who has changed each thing. */
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { compareWorlds, type Difference } from "@aether/core/internal/monitoring/changes/compare";
import type { Reader } from "@aether/core/internal/delivery/release/changed-keys";
import type { ChangedThing, Changes } from "@aether/core/internal/monitoring/changes/shapes";
import { makeUnfolder, nounOf } from "@aether/core/internal/monitoring/why/history";
import { readTurns } from "@aether/store/internal/turns";
import type { EventStore } from "@aether/store/internal/types";
import type { Past } from "../history/past.ts";
import { readBack, type LogSource } from "./read-back.ts";

interface Parts {
  readonly store: LogSource & Pick<EventStore, "pinWorld">;
  readonly registry: Registry;
  readonly past: Pick<Past, "moments" | "worldAt">;
}

const changesMax = 1_000;

export async function answerChanges(
  { store, registry, past }: Parts,
  times: { readonly from: number; readonly to?: number },
  reader: Reader,
  isWanted: () => boolean,
): Promise<Changes | Rejection> {
  if (times.from > (times.to ?? Infinity)) return reject("invalid", "the range ends before it begins", "swap --from and --to");
  // The present needs no replay of the log.
  using present = times.to === undefined ? store.pinWorld() : undefined;
  const end = await past.moments(times.to === undefined ? { index: store.applied } : { time: times.to });
  if ("rejected" in end) return end;
  const isEarlier = times.from < end.oldest.at;
  const start = await past.moments(isEarlier ? { index: end.oldest.index } : { time: times.from });
  if ("rejected" in start) return start;
  const to = end.found ?? end.newest;
  const from = start.found ?? start.oldest;

  const releases = new Array<() => void>();
  const hold = (release: () => void): void => void releases.push(release);
  try {
    const before = await past.worldAt(from.index, isWanted, hold);
    if ("rejected" in before) return before;
    const after = present ?? (await past.worldAt(to.index, isWanted, hold));
    if ("rejected" in after) return after;
    const all = await readTurns.run(compareWorlds(registry.nouns, before.world, after.world, reader));
    const changes = await withAuthors(store, all.slice(0, changesMax), { oldest: from.index + 1, newest: to.index });
    return { from, to, isCompacted: isEarlier && store.stats().first > 1, changes, count: all.length };
  } finally {
    for (const release of releases) release();
  }
}

async function withAuthors(
  store: LogSource,
  differences: readonly Difference[],
  range: { readonly oldest: number; readonly newest: number },
): Promise<readonly ChangedThing[]> {
  const wanted = new Set(differences.map(({ noun, id }) => `${noun}/${id}`));
  const authors = new Map<string, ChangedThing["last"]>();
  const unfold = makeUnfolder();
  await readBack(store, range, (entry) => {
    for (const { event, index, at, actor, commit } of unfold(entry)) {
      const noun = nounOf(event);
      // A service is changed by its deployments.
      const things = [`${noun}/${event.id}`, ...(noun === "deployment" ? [`app-service/${event.id.split(".", 1)[0]}`] : [])];
      for (const thing of actor.role === "operator" ? things : [])
        if (wanted.delete(thing)) authors.set(thing, { index, at, by: actor.name, commit: commit?.id ?? null });
    }
    return wanted.size > 0;
  });
  return differences.map((each) => ({ ...each, last: authors.get(`${each.noun}/${each.id}`) ?? null }));
}
