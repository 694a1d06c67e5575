/** The leader sends the log to each sink, and records how far it has got (docs/internals/sites.md). */
import { CheckpointRecorded } from "@aether/core/internal/cluster/cluster/events";
import type { Command } from "@aether/core/internal/kernel/command";
import { ReportAuditSink, SkipAuditEntries } from "@aether/core/internal/sites/audit-sink/commands";
import { AuditSinkReported, type SinkTarget } from "@aether/core/internal/sites/audit-sink/events";
import { auditSinks, type SinkRow } from "@aether/core/internal/sites/audit-sink/state";
import type { AuditRange, EventStore } from "@aether/store/internal/types";
import type { Signer } from "../../base/pki/signing.ts";
import { withholdValues } from "../../cluster/audit/withhold.ts";
import type { ControllerContext, NodeController } from "../../cluster/runner/controller.ts";
import { countFailure, type SinkFailure } from "../../host/sinks/attempts.ts";
import { formatRecords } from "./record.ts";

export interface ShipperParts {
  readonly clusterId: string;
  readonly store: Pick<EventStore, "applied" | "auditRange"> & { stats(): { readonly historyFirst: number } };
  readonly signer: Signer;
  /** Cluster time. */
  readonly now: () => number;
  readonly send: (target: SinkTarget, lines: readonly string[], stopped: AbortSignal) => Promise<void>;
}

const passMs = 250;
const batch = { entries: 1_000, chars: 512 * 1024 };
/** The least time between two records of a cursor. */
const cursorMs = 5_000;
/** How long an entry may wait before the sink counts as behind. Routine entries may wait for longer than two attempts take. */
const graceMs = { change: 5_000, routine: 150_000 };
const faultAgainMs = 600_000;

/**
 * A cursor's entry makes a checkpoint due, and both must be sent. If that moved the cursor again, an idle cluster would write for ever.
 * So these are sent like all entries, but are no reason to record the cursor.
 */
const routine = new Set<string>([AuditSinkReported.type, CheckpointRecorded.type]);

export const auditShipper = (parts: ShipperParts): NodeController => ({
  name: "audit-sinks",
  watchesLog: true,
  gapMs: passMs,
  start: (context) => {
    const shipments = new Map<string, Shipment>();
    const stopped = new AbortController();
    return {
      reconcile: () => {
        for (const [name, shipment] of shipments) {
          if (context.world.get(auditSinks, name)?.row.revision === shipment.revision) continue;
          void shipment.finish();
          shipments.delete(name);
        }
        return [...context.world.all(auditSinks)].flatMap(({ id, row }) => {
          const shipment = shipments.getOrInsertComputed(id, () => new Shipment(parts, context, id, row, stopped.signal));
          return shipment.pass(row);
        });
      },
      stop: () => stopped.abort(),
    };
  },
});

/** One sink with one target, during one leadership. No pass waits for it, so a sink that hangs holds up neither others nor its own report. */
class Shipment {
  readonly revision: number;
  readonly #parts: ShipperParts;
  readonly #context: ControllerContext;
  readonly #name: string;
  readonly #target: SinkTarget;
  readonly #finished = new AbortController();
  readonly #stopped: AbortSignal;
  /** The last entry that the sink has taken, and the last of them that was no routine. */
  #sent: number;
  #sentChange = 0;
  /** The oldest entry that it lacks. */
  #waiting: { readonly since: number; readonly isChange: boolean } | null = null;
  #hasDelivered = false;
  #sending: Promise<void> | null = null;
  #failure: SinkFailure | null = null;
  #reportedAt = -Infinity;

  constructor(parts: ShipperParts, context: ControllerContext, name: string, row: SinkRow, stopped: AbortSignal) {
    this.#parts = parts;
    this.#context = context;
    this.#name = name;
    this.revision = row.revision;
    this.#sent = row.cursor;
    this.#target = row.spec.target;
    this.#stopped = AbortSignal.any([stopped, this.#finished.signal]);
  }

  /** A target that works gets one more batch. Its copy would otherwise never tell who has removed or replaced it. */
  async finish(): Promise<void> {
    const { store, send } = this.#parts;
    try {
      if (!this.#hasDelivered || this.#failure !== null) return;
      await this.#sending;
      const range = await store.auditRange(this.#sent + 1, batch.entries);
      const lines = "compacted" in range ? [] : formatBatch(this.#parts, range).lines;
      if (lines.length > 0) await send(this.#target, lines, this.#stopped);
    } catch {
      // No row is left that could hold the fault.
    } finally {
      this.#finished.abort();
    }
  }

  pass(row: SinkRow): readonly Command[] {
    const now = this.#parts.now();
    if (this.#parts.store.applied > this.#sent) {
      this.#waiting ??= { since: now, isChange: false };
      if (now >= (this.#failure?.retryAt ?? 0)) this.#sending ??= this.#attempt(row);
    }
    if (this.#waiting !== null || this.#sentChange > row.cursor || row.behindSince !== null) this.#context.wakeIn(1_000);
    return this.#report(row, now);
  }

  #report(row: SinkRow, now: number): readonly Command[] {
    const waiting = this.#waiting;
    const isLate = waiting !== null && now - waiting.since >= graceMs[waiting.isChange ? "change" : "routine"];
    const lateSince = isLate ? Math.floor(waiting.since) : null;
    // Only a delivery ends what the row says: a new leader or target has proven nothing yet.
    const isUnproven = row.behindSince !== null && (!this.#hasDelivered || this.#failure !== null);
    const behindSince = isUnproven ? row.behindSince : lateSince;
    const fault = behindSince === null ? null : (this.#failure?.text ?? (this.#hasDelivered ? null : row.fault));
    const sinceMs = now - this.#reportedAt;
    const isDue =
      (behindSince === null) !== (row.behindSince === null) ||
      (this.#sentChange > row.cursor && sinceMs >= cursorMs) ||
      (fault !== null && fault !== row.fault && (row.fault === null || sinceMs >= faultAgainMs));
    if (!isDue) return [];
    this.#reportedAt = now;
    return [ReportAuditSink.of(this.#name, { revision: this.revision, cursor: this.#sent, behindSince, fault })];
  }

  async #attempt(row: SinkRow): Promise<void> {
    try {
      await this.#sendBatch(row);
      this.#failure = null;
    } catch (error) {
      this.#failure = countFailure(this.#failure, error, this.#parts.now());
    }
    this.#sending = null;
    this.#context.wake();
  }

  async #sendBatch({ createdAt, cursor }: SinkRow): Promise<void> {
    const { store, now, send } = this.#parts;
    const began = now();
    const applied = store.applied;
    const range = await store.auditRange(this.#sent + 1, batch.entries);
    if ("compacted" in range) return this.#skipTo(Math.max(range.first, store.stats().historyFirst), cursor);
    const { lines, to, changes } = formatBatch(this.#parts, range);
    // A new sink is not late with what happened before it was added.
    if (changes[0] !== undefined) this.#waiting = { since: Math.max(changes[0].at, createdAt), isChange: true };
    if (lines.length > 0) await send(this.#target, lines, this.#stopped);
    this.#sent = to;
    this.#sentChange = changes.at(-1)?.index ?? this.#sentChange;
    this.#hasDelivered = true;
    if (to >= applied) this.#waiting = store.applied > to ? { since: began, isChange: false } : null;
  }

  /** The log does not wait for a sink: it would fill the members' disks. A new sink begins with what is held, which is no gap. */
  async #skipTo(first: number, cursor: number): Promise<void> {
    const from = this.#sent + 1;
    const to = first - 1;
    if (to < from) throw new Error(`the leader cannot read entry ${from}`);
    if (this.#hasDelivered || cursor > 0 || to >= this.revision) {
      const answer = await this.#context.submit(SkipAuditEntries.of(this.#name, { revision: this.revision, from, to }));
      if (!answer.ok) throw new Error(answer.rejection.message);
    }
    // Skipping is no delivery, and must not open the gate.
    this.#sent = to;
    this.#hasDelivered = false;
  }
}

/** `changes`: the entries among them that are no routine. */
function formatBatch({ clusterId, signer }: ShipperParts, range: AuditRange) {
  const lines = new Array<string>();
  const changes = new Array<{ readonly index: number; readonly at: number }>();
  let to = range.from - 1;
  let chars = 0;
  for (const { before, entry, payload } of withholdValues(range, signer)) {
    if (chars >= batch.chars) break;
    const records = formatRecords(clusterId, before, entry, payload);
    lines.push(...records);
    chars += records.reduce((sum, { length }) => sum + length, 0);
    if (payload?.events.some(({ type }) => !routine.has(type)) === true) changes.push({ index: entry.index, at: payload.at });
    to = entry.index;
  }
  return { lines, to, changes };
}
