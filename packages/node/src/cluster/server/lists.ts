/** The reads whose answers may be long. Each says how to get its items; long-answer.ts fetches them as the client reads. */
import { auditLimitMax } from "@aether/core/internal/api/log-routes";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { mayReadValues } from "@aether/core/internal/kernel/private-fields";
import type { RouteList } from "@aether/core/internal/kernel/route";
import { isConfined } from "@aether/core/internal/kernel/tenancy";
import { tableName, byName, type Stored, type World } from "@aether/core/internal/kernel/world";
import { ownedSince, ownEvents } from "@aether/core/internal/workloads/tenant/tenant-visibility";
import { readTurns } from "@aether/store/internal/turns";
import type { EventStore, IdRange, Listing } from "@aether/store/internal/types";
import { entryBatches } from "../../base/http/entry-batches.ts";
import { compacted, showEntry } from "../../base/http/events-feed.ts";
import type { Signer } from "../../base/pki/signing.ts";
import type { RawEntry } from "../audit/raw-entry.ts";
import { withholdValues } from "../audit/withhold.ts";
import { readPoint, type Consistency, type OperationDeps } from "../gateway/operations.ts";
import { worldFor, confineRow } from "@aether/core/internal/workloads/scope/confined-world";

/** Stands for `{...head, [name]: [...items], next}`. */
export interface LongAnswer {
  readonly head: object;
  readonly name: string;
  /** An undefined item is not sent; it lets the writer yield to the event loop while a filter skips rows. */
  readonly batches: AsyncIterable<Iterable<unknown>> | Iterable<Iterable<unknown>>;
  /** Asked after the last item. */
  readonly next?: () => string | undefined;
  readonly close?: () => void;
}

export interface LogParts extends OperationDeps {
  readonly signer: Signer;
}

interface Page {
  readonly consistency?: Consistency;
  readonly limit?: number;
}
type LogPage = Page & { readonly from?: number };

const historyLimitDefault = 100;
const openAttemptsMax = 5;

/**
 * One page of a list, sorted by id and read at one index of the log. Each id in the list's tables gives an item, unless `show` leaves it
 * out. `next` is the id after which the next page begins.
 */
export async function listTables<R extends { readonly query: Page & IdRange; readonly caller?: Identity }>(
  d: OperationDeps,
  { name, tables, show, idsOfFirst }: RouteList<R>,
  request: R,
): Promise<LongAnswer | Rejection> {
  const { query } = request;
  const at = await readPoint(d, query.consistency ?? "linearizable");
  if (typeof at !== "number") return at;
  const nouns = tables.map(tableName);
  const listings = idsOfFirst?.(request) === true ? lookUp(d.store, nouns, query) : await openAtOneIndex(d.store, nouns, query);
  if ("rejected" in listings) return listings;
  const world = request.caller === undefined ? d.store.world : worldFor(d.store.world, request.caller);
  let next: string | undefined;
  function* page(all: readonly Listing[]): Generator {
    let count = 0;
    let last = "";
    for (const [id, listed] of byId(all)) {
      const rows = nouns.map((noun, place) => confineRow(world.confinement, noun, listed[place]));
      // `show` reads this id's rows through `get`. They come from the listings, because the live rows may change while the client reads.
      const get = ((table, wanted) => (wanted === id ? rows[nouns.indexOf(tableName(table))] : undefined)) as World["get"];
      const item = rows.every((row) => row === undefined) ? undefined : show({ get }, id, request, world);
      if (item !== undefined) {
        if (count++ === query.limit) {
          next = last;
          return;
        }
        last = id;
      }
      yield item;
    }
  }
  const close = (): void => listings.forEach((listing) => listing.close());
  return { head: { index: listings[0]?.index }, name, batches: [page(listings)], next: () => next, close };
}

/** For a list that takes its ids from its first table alone: looks up each noun's rows under those ids, all in one turn of the event loop. */
function lookUp({ world, applied }: EventStore, nouns: readonly string[], { prefix = "", after = "" }: IdRange): Listing[] {
  const ids = Array.from(world.all(byName(nouns[0] ?? "")), ({ id }) => id)
    .filter((id) => id > after && id.startsWith(prefix))
    .toSorted();
  return nouns.map((noun) => ({
    index: applied,
    rows: ids.flatMap((id) => world.get(byName(noun), id) ?? []),
    close: () => undefined,
  }));
}

/**
 * Opens listings that are all of one index. Each opens once its table is sorted; the store keeps that order, so in the next attempt all
 * open in the same turn.
 */
async function openAtOneIndex(store: EventStore, nouns: readonly string[], range: IdRange): Promise<Listing[] | Rejection> {
  for (let attempt = 0; attempt < openAttemptsMax; attempt++) {
    const listings = await Promise.all(nouns.map((noun) => store.list(noun, range)));
    if (listings.every(({ index }) => index === listings[0]?.index)) return listings;
    for (const listing of listings) listing.close();
  }
  return reject("overloaded", "the list changes faster than it can be sorted", "try again");
}

/** Merges listings: each id once, with its row in each listing. */
function* byId(listings: readonly Listing[]): Generator<readonly [string, readonly (Stored | undefined)[]]> {
  const cursors = listings.map(({ rows }): Iterator<Stored, undefined> => rows[Symbol.iterator]());
  const heads = cursors.map((cursor) => cursor.next().value);
  for (;;) {
    let id: string | undefined;
    for (const head of heads) if (head !== undefined && (id === undefined || head.id < id)) id = head.id;
    if (id === undefined) return;
    const rows = heads.map((head) => (head?.id === id ? head : undefined));
    yield [id, rows];
    for (let i = 0; i < rows.length; i++) if (rows[i] !== undefined) heads[i] = cursors[i]?.next().value;
  }
}

/** The entries about one thing, oldest first, from an index on. */
export async function listHistory(
  d: OperationDeps,
  noun: string,
  id: string,
  query: LogPage,
  caller: Identity,
): Promise<LongAnswer | Rejection> {
  if (d.registry.noun(noun) === undefined) {
    return reject("not_found", `there is no noun ${noun}`, `known: ${d.registry.nouns.map((n) => n.name).join(", ")}`);
  }
  const at = await readPoint(d, query.consistency ?? "linearizable");
  if (typeof at !== "number") return at;
  // A tenant's person sees only the tenant's volumes and things of its workloads, and only since they were created.
  const world = worldFor(d.store.world, caller);
  const since = isConfined(world, caller) ? ownedSince(world, caller, noun, id) : 1;
  const holder = world.confinement === undefined ? "your tenant has" : "your applications have";
  if (since === undefined) return reject("not_found", `${holder} no ${noun} ${id}`, "see: aether workload list");
  const index = d.store.applied;
  const first = d.store.stats().historyFirst;
  const range = {
    from: Math.max(first, since, query.from ?? 1),
    to: index,
    limit: query.limit ?? historyLimitDefault,
    thing: `${noun}/${id}`,
  };
  async function* batches(): AsyncGenerator<Iterable<unknown>> {
    for await (const entries of entryBatches(d.store, range))
      yield entries.map((entry) => entryFor(d.store.world, caller, entry));
  }
  return { head: { index, first }, name: "entries", batches: batches() };
}

/** The entry with the events that the caller may see. */
export function entryFor(whole: World, caller: Identity | undefined, entry: Parameters<typeof showEntry>[0]) {
  const world = caller === undefined ? whole : worldFor(whole, caller);
  const isFiltered = caller !== undefined && isConfined(world, caller);
  const { events } = entry;
  return { ...showEntry(entry), events: isFiltered ? ownEvents(world, caller, entry.index, events) : events };
}

/** Raw entries and the chain digests around them, data in base64, so that a reader can prove the range alone. */
export async function listAudit(
  d: LogParts,
  { from = 1, limit = auditLimitMax }: LogPage,
  caller: Identity,
): Promise<LongAnswer | Rejection> {
  await readTurns.next();
  const range = await d.store.auditRange(Math.max(1, from), limit);
  if ("compacted" in range) return compacted(from, range.first);
  const { entries, ...digests } = range;
  const { before } = digests;
  const encode = (entry: RawEntry) => ({ ...entry, data: Buffer.from(entry.data).toString("base64") });
  function* encoded(): Generator {
    if (mayReadValues(caller)) for (const entry of entries) yield encode(entry);
    else for (const { entry } of withholdValues({ before, entries }, d.signer)) yield encode(entry);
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
