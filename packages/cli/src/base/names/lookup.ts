/** Asks the cluster what names stand for. The rules are in core/src/workloads/names/resolve.ts. */
import { namesPerRequestMax, splitEnding, type NameKind, type NameMatch } from "@aether/core/internal/workloads/names/words";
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
  try {
    for (let start = 0; start < distinct.length; start += namesPerRequestMax) {
      const names = distinct.slice(start, start + namesPerRequestMax).join(",");
      const answer = await clientOf(api).names.resolve({ ...options, query: { ...consistency, names, kind } });
      for (const { name, matches } of answer.names) found.set(name, matches);
    }
  } catch (error) {
    if (!lacksRoute(error)) throw error;
    for (const word of distinct) found.set(word, await matchInOlderCluster(api, kind, word, consistency));
  }
  return found;
}

const lacksRoute = (error: unknown): boolean =>
  error instanceof Failure && error.reason === "not_found" && error.message.startsWith("there is nothing at ");

/** Before 0.7.0 every name is its id. So only a full name needs a look: its application must have that service or job. */
async function matchInOlderCluster(
  api: Api,
  kind: NameKind,
  word: string,
  consistency: { readonly consistency?: "stale" },
): Promise<readonly NameMatch[]> {
  const [application, id] = word.toLowerCase().split("/");
  if (application === undefined || id === undefined) return [];
  const { name, ending } = splitEnding(id);
  if (kind === "volume" && ending === "") return [];
  const { services } = await clientOf(api).applications.list({ query: { ...consistency, application } });
  // A member of 0.5.0 ignores the filter.
  const own = services.filter((service) => service.application === application);
  const names = own.flatMap((service) => [service.name, ...(service.jobs ?? []).map((job) => job.name)]);
  return names.includes(name) || names.includes(name.replace(/-r\d+$/, "")) ? [{ id, fullName: `${application}/${id}` }] : [];
}
