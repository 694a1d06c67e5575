/** Asks the cluster what names stand for. The rules are in core/src/workloads/names/resolve.ts. */
import { namesPerRequestMax, type NameKind, type NameMatch } from "@aether/core/internal/workloads/names/words";
import { clientOf, type Api } from "../context/api.ts";
import { Failure } from "../terminal/failure.ts";

export interface LookupOptions {
  readonly stale?: boolean;
  readonly timeoutMs?: number;
}

/** The matches of each word. */
export async function lookUpNames(
  api: Api,
  kind: NameKind,
  words: readonly string[],
  { stale, ...options }: LookupOptions = {},
): Promise<ReadonlyMap<string, readonly NameMatch[]>> {
  const consistency = stale === true ? ({ consistency: "stale" } as const) : {};
  const found = new Map<string, readonly NameMatch[]>();
  const distinct = [...new Set(words)];
  for (let start = 0; start < distinct.length; start += namesPerRequestMax) {
    const names = distinct.slice(start, start + namesPerRequestMax).join(",");
    const answer = await clientOf(api).names.resolve({ ...options, query: { ...consistency, names, kind } });
    for (const { name, matches } of answer.names) found.set(name, matches);
  }
  return found;
}

/** The names of things of which an answer has only the ids. A cluster that does not answer leaves the ids, because a message must not fail. */
export async function lookUpFullNames(api: Api, kind: NameKind, ids: readonly string[]): Promise<(id: string) => string> {
  const matches = await lookUpNames(api, kind, ids, { stale: true, timeoutMs: 1_000 }).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
  });
  return (id) => matches?.get(id)?.find((match) => match.id === id)?.fullName ?? id;
}
