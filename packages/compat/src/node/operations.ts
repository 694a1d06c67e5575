/** Functions that versions 0.1.0 and 0.2.0 exported. No route uses them: routes declare `read`, `list` and `command`. */
import { RecordDrill } from "../core/backup-job/commands.ts";
import type * as shapes from "@aether/core/internal/cluster/backup-job/shapes";
import { theCluster } from "../core/cluster/state.ts";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { byName, type Stored } from "@aether/core/internal/kernel/world";
import { restorations } from "../core/restoration/state.ts";
import type { BackupDeps } from "@aether/node/internal/cluster/backup/operations";
import {
  readPoint,
  submitCommand,
  type Asked,
  type Consistency,
  type OperationDeps,
  type Written,
} from "@aether/node/internal/cluster/gateway/operations";
import { compacted, showEntry } from "@aether/node/internal/base/http/events-feed";
import { listTables } from "@aether/node/internal/cluster/server/lists";

const historyLimitDefault = 100;
const entriesMax = 1_000;

export interface ListOf {
  readonly noun: string;
  /** Of the answer's array. */
  readonly name: string;
  readonly show: (stored: Stored) => unknown;
}

export const listRows = (d: OperationDeps, { noun, name, show }: ListOf, query: Parameters<typeof listTables>[2]["query"]) =>
  listTables(d, { name, tables: [byName(noun)], show: (rows, id) => show(rows.get(byName(noun), id) as Stored) }, { query });

/** A row as answers show it: its fields, and where they come from. */
export function showRow(idField: "name" | "key", stored: Stored): Record<string, unknown> {
  const { id, version, index, at, row } = stored;
  return { [idField]: id, ...(row as object), version, index, at };
}

/** One thing, or `not_found`. */
export async function readOne(
  d: OperationDeps,
  noun: string,
  id: string,
  idField: "name" | "key",
  consistency: Consistency,
): Promise<Record<string, unknown> | Rejection> {
  const at = await readPoint(d, consistency);
  if (typeof at !== "number") return at;
  const stored = d.store.world.get(byName(noun), id);
  return stored === undefined
    ? reject("not_found", `there is no ${noun} ${id}`, `GET /v1/${noun}s shows what there is (aether ${listOf(noun)} list)`)
    : showRow(idField, stored);
}

/** The cluster's row and the membership in force, as the member that answers has applied them. */
export async function readCluster(d: OperationDeps, consistency: Consistency): Promise<Record<string, unknown> | Rejection> {
  const at = await readPoint(d, consistency);
  if (typeof at !== "number") return at;
  const stored = theCluster(d.store.world);
  if (stored === undefined)
    return reject("not_found", "there is no cluster here yet", "aether cluster bootstrap --config FILE initialises it");
  const { voters, outgoing, learners } = d.store.membership;
  return { ...stored.row, membership: { voters, outgoing, learners }, index: d.store.applied };
}

/** The command of `aether` that lists a noun. */
const listOf = (noun: string): string => (noun === "setting" ? "settings" : noun);

/** @deprecated Exported by version 0.1.0. It builds the whole answer in memory; the routes stream theirs. */
export async function readAll(
  d: OperationDeps,
  noun: string,
  idField: "name" | "key",
  consistency: Consistency,
): Promise<{ readonly index: number; readonly rows: readonly Record<string, unknown>[] } | Rejection> {
  const at = await readPoint(d, consistency);
  if (typeof at !== "number") return at;
  const all = [...d.store.world.all(byName(noun))].toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return { index: d.store.applied, rows: all.map((stored) => showRow(idField, stored)) };
}

/** @deprecated Exported by version 0.1.0. It builds the whole answer in memory; the routes stream theirs. */
export async function readHistory(d: OperationDeps, noun: string, id: string, from: number, limit: number | undefined) {
  if (d.registry.noun(noun) === undefined) {
    return reject("not_found", `there is no noun ${noun}`, `known: ${d.registry.nouns.map((n) => n.name).join(", ")}`);
  }
  const at = await readPoint(d, "linearizable");
  if (typeof at !== "number") return at;
  const wanted = Math.min(entriesMax, limit ?? historyLimitDefault);
  const indexes = await d.store.history(noun, id, Math.max(1, from), wanted);
  const pages = await Promise.all(indexes.map((index) => d.store.entries(index, 1)));
  const entries = pages.flatMap((page) => ("compacted" in page ? [] : page.entries.map(showEntry)));
  return { index: d.store.applied, first: d.store.stats().historyFirst, entries };
}

/** @deprecated Exported by version 0.1.0. It builds the whole answer in memory; the routes stream theirs. */
export async function readAudit(d: OperationDeps, from: number, limit: number | undefined) {
  const range = await d.store.auditRange(Math.max(1, from), Math.min(entriesMax, limit ?? entriesMax));
  if ("compacted" in range) return compacted(from, range.first);
  const entries = range.entries.map((e) => ({ ...e, data: Buffer.from(e.data).toString("base64") }));
  return { index: d.store.applied, ...range, entries };
}

export const recordDrill = (d: BackupDeps, asked: Asked, result: typeof shapes.DrillRequest.Type): Promise<Written | Rejection> =>
  submitCommand(d, asked, RecordDrill.unparsed(d.cluster.name, result));

export async function readRestoration(d: BackupDeps, id: string): Promise<Record<string, unknown> | Rejection> {
  const point = await readPoint(d, "linearizable");
  if (typeof point !== "number") return point;
  const stored = d.store.world.get(restorations, id);
  if (stored === undefined) return reject("not_found", `there is no restoration ${id}`, "the newest twenty are kept");
  const { version, index, at, row } = stored;
  return { id, ...(row as object), version, index, at };
}
