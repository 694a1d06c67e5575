/** A list of the API in batches, so that memory does not grow with it. A broken connection is resumed after the last item. */
import { BrokenAnswer } from "@aether/node/internal/cluster/client/answer-body";
import { readList, type ListBatch } from "@aether/node/internal/cluster/client/list-reader";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Operations } from "@aether/core/internal/api/operations";
import { exit, Failure } from "../terminal/failure.ts";
import type { Api, CallOptions } from "./api.ts";
import type { Answer } from "./client-types.ts";

export interface ListQuery extends Pick<CallOptions, "timeoutMs"> {
  readonly prefix?: string | undefined;
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
  readonly stale?: boolean;
  /** Further parameters of the route. */
  readonly where?: Readonly<Record<string, string | undefined>>;
}

export interface ListRoute<T> {
  readonly path: string;
  /** The name of the answer's field that holds the array. */
  readonly name: string;
  readonly idOf: (item: T) => string;
}

type ItemOf<List> = List extends readonly (infer Item)[] ? Item : never;

/** The list in the field `name` of an operation's answer. Its path and the type of its items come from the route. */
export function listRoute<G extends keyof Operations, K extends keyof Operations[G], F extends keyof Answer<G, K> & string>(
  group: G,
  key: K,
  name: F,
  idOf: (item: ItemOf<Answer<G, K>[F]>) => string,
): ListRoute<ItemOf<Answer<G, K>[F]>> {
  const paths: Readonly<Record<PropertyKey, unknown>> = apiPaths[group];
  return { path: String(paths[key]), name, idOf };
}

/** Broken connections in a row without an item between them. */
const breaksMax = 3;

/** At least one batch. All have the same index unless a connection broke. */
export async function* listItems<T>(
  api: Api,
  { path, name, idOf }: ListRoute<T>,
  query: ListQuery,
): AsyncGenerator<ListBatch<T>> {
  const { prefix = "" } = query;
  let { after = "", limit: left = Number.MAX_SAFE_INTEGER } = query;
  for (let breaks = 0; left > 0;) {
    const parameters = new URLSearchParams({
      prefix,
      after,
      limit: String(left),
      ...(query.stale === true && { consistency: "stale" }),
    });
    for (const [key, value] of Object.entries(query.where ?? {})) if (value !== undefined) parameters.set(key, value);
    try {
      for await (const batch of readList<T>(await api.bytes(`${path}?${parameters.toString()}`, query), name)) {
        const { items } = batch;
        const last = items.at(-1);
        if (last !== undefined) {
          after = idOf(last);
          breaks = 0;
        }
        left -= items.length;
        yield { index: batch.index, items };
      }
      return;
    } catch (error) {
      if (!(error instanceof BrokenAnswer)) throw error;
      if (++breaks === breaksMax)
        throw new Failure(exit.notReady, `GET ${path}: ${error.message}`, "aether cluster status shows who is there");
    }
  }
}

/** The whole list, with the index of its oldest part. */
export async function allItems<T>(api: Api, route: ListRoute<T>, query: ListQuery = {}): Promise<ListBatch<T>> {
  const batches = await Array.fromAsync(listItems(api, route, query));
  return {
    index: batches.reduce((low, { index }) => Math.min(low, index), Infinity),
    items: batches.flatMap(({ items }) => items),
  };
}
