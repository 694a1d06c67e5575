/**
 * Copies one database's log into its repository (docs/internals/storage.md). A round reads what the log has gained,
 * stores it, and only then lets the server drop it.
 *
 * Invariant: only the flush for a base backup stores log that nothing connects with the repository's. Such log is useless without that
 * backup, and the backup's job has checked that the volume may become the newest. So an empty volume adds nothing to an earlier one's log.
 */
import type { BaseBackup } from "@aether/core/internal/storage/database/history";
import type { Span } from "@aether/core/internal/storage/database/kinds";
import type { Piece } from "@aether/core/internal/storage/database/pieces";
import { explainSilentStore, JobFault } from "../../backup/job-fault.ts";
import { lacksRepository } from "../../backup/restic.ts";
import type { Engine, LogChanges, LogRest, Server } from "../engine.ts";
import type { FlushPurpose } from "../ports.ts";
import { Idleness } from "./idleness.ts";
import { LogMarks } from "./marks.ts";
import type { LogStore } from "./store.ts";
import { LogWriter } from "./writer.ts";

export interface CopyTarget {
  readonly location: string;
  /** Those that the cluster knows in this repository. */
  readonly bases: readonly BaseBackup[];
  /** `signal` ends the store's work. */
  readonly openStore: (signal: AbortSignal) => Promise<LogStore>;
}

/** An idle database gets an empty piece so often, which tells a reader of the repository alone that nothing was written. */
const heartbeatMs = 15 * 60_000;
/** restic would try a dead store for a quarter of an hour. */
const openMsMax = 45_000;
const probeMs = 60_000;
const programMsMax = 120_000;

export class LogCopy {
  /** Where the last reading of the log's files has met damage. */
  damagedAt: string | undefined;
  readonly #closing = new AbortController();
  readonly #idleness = new Idleness();
  readonly #marks = new LogMarks();
  #target: CopyTarget;
  /** Undefined until the repository has been opened, and while there is none. */
  #writer: LogWriter | undefined;
  /** False until the first listing, and whenever the writer's knowledge or its secrets may be out of date. */
  #isFresh = false;
  #hasListed = false;
  /** The server's log no longer joins the repository's. */
  #isBroken: boolean;
  #probeDueAt = 0;

  /** `wasBroken` is what the cluster last heard. It holds until a running server is asked. */
  constructor(target: CopyTarget, wasBroken = false) {
    this.#target = target;
    this.#isBroken = wasBroken;
  }

  /** Null until the repository has answered. */
  get progress(): { readonly spans: readonly Span[]; readonly needsBase: boolean } | null {
    if (!this.#hasListed) return null;
    const writer = this.#writer;
    const isRestorable = writer?.cursor != null && writer.isRestorable && !this.#isBroken;
    return { spans: writer?.spans ?? [], needsBase: !isRestorable };
  }

  get head(): Piece | undefined {
    return this.#writer?.head;
  }

  /** For the same log. The next round opens and lists it again. */
  renew(target: CopyTarget): void {
    this.#target = target;
    this.#isFresh = false;
  }

  /** Lists the repository, unless that is done. */
  async open(): Promise<void> {
    if (this.#isFresh) return;
    const target = this.#target;
    this.#writer = await this.#openWriter(target);
    this.#isFresh = target === this.#target;
    this.#hasListed = true;
  }

  /** Resolves when the repository has all that was acknowledged before the call, unless only a base backup can help. */
  async run(engine: Engine, server: Server, chooseBound: () => Promise<number>, purpose: FlushPurpose | null): Promise<void> {
    const copy = async (): Promise<void> => this.#copy(engine, server, await chooseBound(), purpose);
    const isHeartbeatDue = Date.now() - (this.head?.at ?? 0) >= heartbeatMs;
    const maySkip =
      purpose === null && this.#isFresh && !this.#isBroken && !isHeartbeatDue && this.#writer?.awaitsPiece === false;
    if (!maySkip || engine.logFolder === undefined) return copy();
    await this.#idleness.copyIfWritten(`${server.folder.onNode}/${engine.logFolder}`, copy);
  }

  /** The next piece gets the mark. `folder` is the data folder, as a path on the node. */
  async mark({ markLog }: Engine, folder: string): Promise<void> {
    const cursor = this.#writer?.cursor;
    if (markLog !== undefined && cursor != null) this.#marks.add(await markLog(folder, cursor));
  }

  /** Copies the rest of the log of a server that is down. Even if there is none, a piece is stored unless the log reaches `dueAt`. */
  async copyFiles(engine: Engine, folder: string, dueAt: number): Promise<void> {
    await this.open();
    const { head, cursor } = this.#writer ?? {};
    // The server of a broken log has gone on in another, so the files that the cursor names lack its later commits.
    if (head === undefined || cursor == null || this.#isBroken) return;
    const rest = await engine.readLogFiles?.(folder, cursor);
    this.damagedAt = rest?.damagedAt;
    const at = rest == null ? null : chooseTime(rest, head, dueAt);
    if (rest == null || at === null) return;
    // The database may be down here because another node has taken it over, and a piece after an outdated head would hide that node's.
    this.#isFresh = false;
    await this.open();
    if (this.#writer?.head?.id !== head.id) return this.copyFiles(engine, folder, dueAt);
    await this.#append(this.#writer, { ...rest, at }, engine, folder);
  }

  close(): void {
    this.#closing.abort(new Error("the log is no longer copied there"));
  }

  async #copy(engine: Engine, server: Server, retainedBytesMax: number, purpose: FlushPurpose | null): Promise<void> {
    const read = async (cursor: string | null): Promise<LogChanges> => {
      const changes = await engine.readLog(inTime(server), cursor, retainedBytesMax);
      this.#isBroken = changes.link.kind === "begins";
      this.damagedAt = undefined;
      return changes;
    };
    const mayBegin = purpose === "base-backup";
    // The job of that backup has just made the repository.
    if (mayBegin && this.#writer === undefined) this.#isFresh = false;
    // While the store is away, this renews the server's bound, and tells when the log has outgrown it.
    if (!this.#isFresh && this.#writer?.cursor != null) await read(this.#writer.cursor);
    await this.open();
    const writer = this.#writer;
    if (writer === undefined || (writer.cursor === null && !mayBegin)) return;

    const changes = await read(writer.cursor);
    if (this.#isBroken && !mayBegin) {
      await engine.releaseLog(inTime(server), changes.cursor);
      return this.#probeStore(writer);
    }
    if (purpose === null && !isWorthAPiece(writer, changes)) return;
    await this.#append(writer, changes, engine, server.folder.onNode);
    this.#isBroken = false;
    await engine.releaseLog(inTime(server), changes.cursor);
  }

  async #append(writer: LogWriter, changes: LogChanges, engine: Engine, folder: string): Promise<void> {
    // A restore may be waiting for this piece, and the last second has no mark yet.
    await this.mark(engine, folder);
    await this.#marks.handOver((marks) => writer.append(changes, marks)).catch(this.#noteStoreFault);
  }

  /** A gap stores nothing, but the leader must learn when the store is away and back, to request the base backup then. */
  async #probeStore(writer: LogWriter): Promise<void> {
    if (performance.now() < this.#probeDueAt) return;
    await writer.probe().catch(this.#noteStoreFault);
    this.#probeDueAt = performance.now() + probeMs;
  }

  readonly #noteStoreFault = (error: unknown): never => {
    this.#isFresh = false;
    throw error;
  };

  async #openWriter({ location, bases, openStore }: CopyTarget): Promise<LogWriter | undefined> {
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(new JobFault(explainSilentStore(location, "it cannot be opened"))), openMsMax);
    const signal = AbortSignal.any([this.#closing.signal, late.signal]);
    try {
      const store = await openStore(signal).finally(() => clearTimeout(timer));
      return await LogWriter.open(store, bases);
    } catch (error) {
      signal.throwIfAborted();
      if (!lacksRepository(error)) throw error;
      if (bases.length > 0) throw new Error(`the repository ${location} is gone; mount it`, { cause: error });
      // The first base backup makes it.
      return undefined;
    }
  }
}

/** A program that hangs must not end the copy. */
export const inTime = (server: Server): Server => ({
  ...server,
  signal: AbortSignal.any([server.signal, AbortSignal.timeout(programMsMax)]),
});

/** The time of the piece for what the files have after `head`. Null if that is not worth one. */
function chooseTime({ ranges, at, damagedAt }: LogRest, head: Piece, dueAt: number): number | null {
  // A piece with its parent's time would count as a part of a backlog, which no replay ends with.
  if (ranges.length > 0) return Math.max(at, head.at + 1);
  if (damagedAt !== undefined || head.at >= dueAt) return null;
  // A standby may have taken over since the server went down, so an empty piece claims no later time than it must.
  return Math.min(at, dueAt);
}

function isWorthAPiece({ head, awaitsPiece }: LogWriter, { link, ranges, at }: LogChanges): boolean {
  return ranges.length > 0 || link.kind !== "continues" || awaitsPiece || at - (head?.at ?? 0) >= heartbeatMs;
}
