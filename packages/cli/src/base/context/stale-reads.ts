/** For commands that must work during an outage: when no quorum confirms a read, they take what the member has, and say so. */
import { Failure } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";
import type { Api } from "./api.ts";

export interface StaleReads extends Api {
  /** Whether the latest read was stale. */
  readonly isStale: () => boolean;
}

export const staleNote = "note: stale: there is no quorum, so this is what one member last knew; see: aether cluster status\n";

/** A refusal takes 5 s, so for this long after one, reads do not ask for a quorum. */
const againMs = 30_000;

/** A member that has restarted alone is `not_ready`, and its hint says whether it serves stale reads. */
const lacksQuorum = ({ reason, hint }: Failure): boolean =>
  reason === "no_leader" || reason === "deadline" || (reason === "not_ready" && hint.includes("?consistency=stale"));

/** When a read was last refused, by the command's shell. A command's connections share it, so that it waits and prints the note once. */
const refusals = new WeakMap<object, number>();

export function withStaleReads(api: Api, shell: Pick<Shell, "err">): StaleReads {
  const read = async <A>(path: string, get: (path: string) => Promise<A>): Promise<A> => {
    const refusedAt = refusals.get(shell);
    if (refusedAt === undefined || performance.now() > refusedAt + againMs) {
      try {
        const answer = await get(path);
        refusals.delete(shell);
        return answer;
      } catch (error) {
        if (!(error instanceof Failure) || !lacksQuorum(error)) throw error;
        if (!refusals.has(shell)) shell.err(staleNote);
        refusals.set(shell, performance.now());
      }
    }
    return get(`${path}${path.includes("?") ? "&" : "?"}consistency=stale`);
  };
  return {
    ...api,
    call: (method, path, options) =>
      method === "GET" ? read(path, (asked) => api.call(method, asked, options)) : api.call(method, path, options),
    bytes: (path, options) => read(path, (asked) => api.bytes(asked, options)),
    isStale: () => refusals.has(shell),
  };
}
