/** The reads whose answers may be long. Each says how to get its items; long-answer.ts fetches them as the client reads. */
import { auditLimitMax } from "@aether/core/api/api";
import { reject, type Rejection } from "@aether/core/kernel/command";
import type { Stored } from "@aether/core/kernel/world";
import { readTurns } from "@aether/store/turns";
import type { IdRange } from "@aether/store/types";
import { entryBatches } from "../http/entry-batches.ts";
import { compacted, showEntry } from "../http/events-feed.ts";
import { readPoint, type Consistency, type OperationDeps } from "../gateway/operations.ts";

/** Stands for `{...head, [name]: [...items], next}`. */
export interface LongAnswer {
  readonly head: object;
  readonly name: string;
  readonly batches: AsyncIterable<Iterable<unknown>> | Iterable<Iterable<unknown>>;
  /** Asked after the last item. */
  readonly next?: () => string | undefined;
  readonly close?: () => void;
}

interface Page {
  readonly consistency?: Consistency;
  readonly limit?: number;
}
type LogPage = Page & { readonly from?: number };

export interface ListOf {
  readonly noun: string;
  /** Of the answer's array. */
  readonly name: string;
  readonly show: (stored: Stored) => unknown;
}

const historyLimitDefault = 100;

/** The things of a noun, by id, all of one index. */
export async function listRows(
  d: OperationDeps,
  { noun, name, show }: ListOf,
  query: Page & IdRange,
): Promise<LongAnswer | Rejection> {
  const at = await readPoint(d, query.consistency ?? "linearizable");
  if (typeof at !== "number") return at;
  const listing = await d.store.list(noun, query);
  let next: string | undefined;
  function* page(): Generator {
    let [count, last] = [0, ""];
    for (const stored of listing.rows) {
      if (count++ === query.limit) {
        next = last;
        return;
      }
      last = stored.id;
      yield show(stored);
    }
  }
  return { head: { index: listing.index }, name, batches: [page()], next: () => next, close: () => listing.close() };
}

/** The entries about one thing, oldest first, from an index on. */
export async function listHistory(d: OperationDeps, noun: string, id: string, query: LogPage): Promise<LongAnswer | Rejection> {
  if (d.registry.noun(noun) === undefined) {
    return reject("not_found", `there is no noun ${noun}`, `known: ${d.registry.nouns.map((n) => n.name).join(", ")}`);
  }
  const at = await readPoint(d, query.consistency ?? "linearizable");
  if (typeof at !== "number") return at;
  const [index, first] = [d.store.applied, d.store.stats().historyFirst];
  const range = {
    from: Math.max(first, query.from ?? 1),
    to: index,
    limit: query.limit ?? historyLimitDefault,
    thing: `${noun}/${id}`,
  };
  async function* batches(): AsyncGenerator<Iterable<unknown>> {
    for await (const entries of entryBatches(d.store, range)) yield entries.map(showEntry);
  }
  return { head: { index, first }, name: "entries", batches: batches() };
}

/** Raw entries and the chain digests around them, data in base64, so that a reader can prove the range alone. */
export async function listAudit(d: OperationDeps, { from = 1, limit = auditLimitMax }: LogPage): Promise<LongAnswer | Rejection> {
  await readTurns.next();
  const range = await d.store.auditRange(Math.max(1, from), limit);
  if ("compacted" in range) return compacted(from, range.first);
  const { entries, ...digests } = range;
  function* encoded(): Generator {
    for (const entry of entries) yield { ...entry, data: Buffer.from(entry.data).toString("base64") };
  }
  return { head: { index: d.store.applied, ...digests }, name: "entries", batches: [encoded()] };
}

/** An answer that is in memory already, and whose array `name` may take long to encode. */
export function withLong<N extends string>(
  name: N,
  answer: Readonly<Record<N, readonly unknown[]>> | Rejection,
): LongAnswer | Rejection {
  if ("rejected" in answer) return answer;
  const { [name]: items, ...head } = answer;
  return { head, name, batches: [items] };
}
