/**
 * Chooses the member for each connection of a browser. It stays with one until that fails or knows no leader: during an upgrade members
 * serve different files of the page, and only one member has the first parts of an upload.
 */
import { reasons, reject, type Rejection } from "@aether/core/internal/kernel/command";
import { exit } from "../../base/terminal/failure.ts";

interface Members<Hop> {
  readonly open: (endpoint: string) => Promise<Hop | Rejection>;
  /** False also for a member that does not answer. */
  readonly isStale: (endpoint: string) => Promise<boolean>;
}

/** For so long a member that has failed is tried last. */
const failedMs = 60_000;
/** A page opens several connections at once, and they share one answer. */
const staleAnswerMs = 5_000;

export function stickyDialler<Hop extends object>(
  endpoints: readonly string[],
  members: Members<Hop>,
): () => Promise<Hop | Rejection> {
  const failedAt = new Map<string, number>();
  const probes = new Map<string, { readonly at: number; readonly isStale: Promise<boolean> }>();
  let order = endpoints;
  const isStale = (endpoint: string): Promise<boolean> => {
    let probe = probes.get(endpoint);
    if (probe === undefined || performance.now() - probe.at > staleAnswerMs)
      probes.set(endpoint, (probe = { at: performance.now(), isStale: members.isStale(endpoint).catch(() => false) }));
    return probe.isStale;
  };
  async function* candidates(): AsyncGenerator<string> {
    const failed = order.filter((endpoint) => performance.now() - (failedAt.get(endpoint) ?? -Infinity) < failedMs);
    const stale: string[] = [];
    for (const endpoint of order.filter((each) => !failed.includes(each))) {
      if (await isStale(endpoint)) stale.push(endpoint);
      else yield endpoint;
    }
    yield* [...stale, ...failed];
  }
  return async () => {
    for await (const endpoint of candidates()) {
      const hop = await members.open(endpoint);
      if (!("rejected" in hop)) {
        order = [endpoint, ...order.filter((other) => other !== endpoint)];
        failedAt.delete(endpoint);
        return hop;
      }
      if (reasons[hop.reason].exit !== exit.notReady) return hop;
      failedAt.set(endpoint, performance.now());
    }
    return reject("not_ready", "no member of the cluster answers", "aether cluster status");
  };
}
