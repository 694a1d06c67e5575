/**
 * Follows the database in one volume. Each round finds its server, unless that is known, and copies its log if the view has terms for that.
 * Rounds and flushes take turns. The receipt follows a clock of its own, because a round may hang.
 */
import { addAbortListener } from "node:events";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { ReportDatabase } from "@aether/core/internal/storage/database/commands";
import type { DatabaseReport, LogState, LogTerms } from "@aether/core/internal/storage/database/events";
import type { Database } from "@aether/core/internal/storage/database/kinds";
import { logLagMsMax } from "@aether/core/internal/storage/database/limits";
import { databasesInView, type DatabaseOrder } from "@aether/core/internal/storage/database/view-key";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import type { Orders } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { roomIn } from "../backup/disk-space-guard.ts";
import { findFaultTags } from "../backup/job-fault.ts";
import type { Server } from "./engine.ts";
import { engineOf } from "./engines.ts";
import { chooseRetainedBytesMax } from "./log/bound.ts";
import { inTime, LogCopy } from "./log/copy.ts";
import { markEachSecond } from "./log/marks.ts";
import { openLogStore } from "./log/repository.ts";
import { listMounts } from "./mounts.ts";
import type { DatabasePorts, FlushPurpose, Mount } from "./ports.ts";
import { nextLogState, nextReceipt, type LogFacts } from "./receipt.ts";
import { findServer, inDataFolder, listPlaces, pathOf, useServer, type Found } from "./servers.ts";

/**
 * A write waits for the next round, and then for its upload: together less than `lagMs`. `recheckMs`: how long a server counts as free of
 * obstacles. Tests shorten them.
 */
export const watchTimes = { roundMs: 20_000, lagMs: logLagMsMax, recheckMs: 300_000 };

export class DatabaseWatch {
  /** The volume is in use, and has no data folder. */
  isEmpty = false;
  readonly #ports: DatabasePorts;
  readonly #volume: string;
  readonly #closing = new AbortController();
  #orders: Orders;
  #order: DatabaseOrder | undefined;
  #turn: Promise<unknown> = Promise.resolve();
  #turnsOpen = 0;
  /** The times are by `performance.now`. */
  #roundDueAt = 0;
  #searchDueAt = 0;
  #wasStopped = false;
  readonly #beganAt = performance.now();
  /** The last server that has answered. */
  #found: Found | undefined;
  #copy: LogCopy | undefined;
  /** It runs from the first copy of a log that needs marks, until the watch closes. */
  #marking: Promise<void> | undefined;
  /** When a round first found the server down or locked, by the wall clock, as the times of pieces are. */
  #downSince: number | undefined;
  /** The beginning of the last round that left nothing to copy. */
  #currentAt = performance.now();
  #fault: LogFacts["fault"];
  /** `off`: the server has been told to keep no log. `resumed`: it had been, and no base backup has been made since. */
  #keeping: "on" | "off" | "resumed" = "on";
  #receipt: DatabaseReport | undefined;
  #reportedAt = 0;

  constructor(ports: DatabasePorts, volume: string, orders: Orders) {
    this.#ports = ports;
    this.#volume = volume;
    this.#orders = orders;
    this.obey(orders);
    this.check();
  }

  get database(): Database | undefined {
    return this.isEmpty ? undefined : this.#found?.database;
  }

  get receipt(): (typeof ReportDatabase.Type)["state"] | undefined {
    return this.isEmpty ? { isGone: true } : this.#receipt;
  }

  obey(orders: Orders): void {
    const before = this.#order;
    const order = databasesInView.get(orders.view, this.#volume);
    this.#orders = orders;
    this.#order = order;
    if (order?.flushUntil !== before?.flushUntil) this.#roundDueAt = 0;
    if (order === before || isSameJson([order?.terms, order?.bases], [before?.terms, before?.bases])) return;
    if (order?.terms == null || before?.terms == null || !isSameLog(before.terms, order.terms)) {
      this.#copy?.close();
      this.#copy = undefined;
      this.#currentAt = performance.now();
    }
    this.#aimCopy();
    this.#roundDueAt = 0;
    this.check();
  }

  /** Call it every few seconds. */
  check(): void {
    const isDue = performance.now() >= this.#roundDueAt || this.#isStopped !== this.#wasStopped;
    if (this.#turnsOpen === 0 && isDue) this.#inTurn(null).catch(() => undefined);
    if (this.#lagMs > watchTimes.lagMs) this.#report();
  }

  /** The caller stops waiting when `signal` aborts, and the copy goes on. */
  async flush(purpose: FlushPurpose, signal: AbortSignal): Promise<string | null> {
    if (this.#copy === undefined) return null;
    // A restart may just have removed the obstacle.
    if (this.#found?.obstacle != null) this.#searchDueAt = 0;
    const aborted = Promise.withResolvers<never>();
    const listener = addAbortListener(signal, () => aborted.reject(signal.reason));
    await Promise.race([this.#inTurn(purpose), aborted.promise]).finally(() => listener[Symbol.dispose]());
    return this.#found?.obstacle == null ? (this.#copy?.head?.id ?? null) : null;
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error("the node no longer follows this database"));
    this.#copy?.close();
    await Promise.all([this.#turn, this.#marking]);
  }

  #aimCopy(): void {
    const { terms, bases = [] } = this.#order ?? {};
    if (terms == null) return;
    const openStore = (signal: AbortSignal) => openLogStore(this.#ports, this.#volume, terms, signal);
    const target = { location: terms.repository.location, bases, openStore };
    this.#copy ??= new LogCopy(target, this.#order?.progress.needsBase);
    this.#copy.renew(target);
  }

  #inTurn(purpose: FlushPurpose | null): Promise<void> {
    this.#turnsOpen++;
    const round = this.#turn.then(() => this.#runRound(purpose)).finally(() => this.#turnsOpen--);
    this.#turn = round.catch(() => undefined);
    return round;
  }

  async #runRound(purpose: FlushPurpose | null): Promise<void> {
    this.#closing.signal.throwIfAborted();
    const beganAt = performance.now();
    const order = this.#order;
    // The rounds are begun on a beat of some seconds, which must not make each of them a beat late.
    this.#roundDueAt = beganAt + watchTimes.roundMs * 0.9;
    try {
      await this.#visitServer(purpose);
      this.#currentAt = Math.max(this.#currentAt, beganAt);
      this.#fault = undefined;
    } catch (error) {
      const isStoreSilent = findFaultTags(error).silentStore !== undefined;
      this.#fault = { why: reasonOf(error), ...(isStoreSilent && { isStoreSilent }) };
      this.#searchDueAt = 0;
      // A server that starts, or a store that fails once, need not make the log late.
      if (this.#lagMs < watchTimes.lagMs) this.#roundDueAt = 0;
      // A folder that only holds a copy of a database's files is asked ever more rarely.
      if (this.#found === undefined && order === undefined)
        this.#roundDueAt = beganAt + Math.min(watchTimes.recheckMs, (beganAt - this.#beganAt) / 4);
      throw error;
    } finally {
      // What was found out for an earlier order would answer the wrong question.
      if (isSameJson(order?.bases, this.#order?.bases) && !this.#closing.signal.aborted) this.#report();
    }
  }

  async #visitServer(purpose: FlushPurpose | null): Promise<void> {
    const copy = this.#copy;
    this.#wasStopped = this.#isStopped;
    if (this.#wasStopped) return this.#copyFiles(copy, purpose);
    const { signal } = this.#closing;
    const found = await this.#findServer(signal).catch(async (error: unknown) => {
      // The instance of a damaged database runs for a moment at each attempt to start, or for ever. The server's silence is the fault to report.
      await this.#copyFiles(copy, purpose).catch(() => undefined);
      throw error;
    });
    if (!found.isLockedOut) this.#downSince = undefined;
    const { boundLog, markLog } = found.engine;
    if (copy !== undefined && markLog !== undefined) this.#marking ??= markEachSecond(() => this.#markLog(), signal);
    try {
      await (found.isLockedOut ? this.#copyFiles(copy, purpose) : this.#copyLog(found, copy, purpose, signal));
    } finally {
      if (boundLog)
        await useServer(this.#ports, found, signal, async (server) => boundLog(server, await this.#chooseBound(found)));
    }
  }

  async #copyLog(found: Found, copy: LogCopy | undefined, purpose: FlushPurpose | null, signal: AbortSignal): Promise<void> {
    const { engine, obstacle } = found;
    if (copy === undefined) return this.#turnOff(found, signal);
    if (this.#keeping === "off") this.#keeping = "resumed";
    // An obstacle may pass, so the server goes on keeping its log, within its bound.
    if (obstacle !== null) return copy.open();
    const chooseBound = () => this.#chooseBound(found);
    const isAwaited = (copy.head?.at ?? Infinity) < (this.#order?.flushUntil ?? 0);
    const reason = purpose ?? (isAwaited ? "restore" : null);
    await useServer(this.#ports, found, signal, (server) => copy.run(engine, server, chooseBound, reason));
    if (copy.progress?.needsBase === false) this.#keeping = "on";
  }

  /** It takes no turn, because an upload may last long. A stopped volume is left alone, because it may be about to be unmounted. */
  async #markLog(): Promise<void> {
    const found = this.#found;
    const copy = this.#copy;
    if (found === undefined || copy === undefined || this.#isStopped) return;
    await inDataFolder(found.mount.top, found.database.path, (folder) => copy.mark(found.engine, pathOf(folder)));
  }

  /** The rows of a server's last seconds are only in its files, and a restore is about to replace those. */
  async #copyFiles(copy: LogCopy | undefined, purpose: FlushPurpose | null): Promise<void> {
    const [mount] = this.#mounts;
    const database = this.#found?.database ?? this.#order?.database;
    this.#downSince ??= Date.now();
    // The folder is not held open while a silent store is awaited, because the volume may be about to be unmounted.
    await copy?.open();
    const isHindered = this.#found?.obstacle != null && !this.#found.isLockedOut;
    if (copy === undefined || mount === undefined || database === undefined || isHindered) return;
    const engine = engineOf(database);
    // A restore takes whole seconds, so the log must reach the one after the last commit.
    const dueAt = Math.max(this.#downSince + 1_000, this.#order?.flushUntil ?? 0, purpose === "restore" ? Date.now() : 0);
    await inDataFolder(mount.top, database.path, (folder) => copy.copyFiles(engine, pathOf(folder), dueAt));
  }

  async #chooseBound({ mount }: Found): Promise<number> {
    const sizeBytes = volumesInView.get(this.#orders.view, this.#volume)?.sizeBytes ?? 0;
    return chooseRetainedBytesMax((await roomIn(mount.top)).freeBytes, sizeBytes);
  }

  async #turnOff(found: Found, signal: AbortSignal): Promise<void> {
    // Only a row says that nobody wants the log. One that a recovery has lost is about to come back.
    if (this.#order?.terms !== null || !this.#orders.settled || this.#keeping === "off") return;
    await useServer(this.#ports, found, signal, (server) => found.engine.stopKeepingLog(inTime(server)));
    this.#keeping = "off";
  }

  async #findServer(signal: AbortSignal): Promise<Found> {
    const known = this.#found;
    const isSameTask = this.#mounts.some(({ task }) => task.id === known?.mount.task.id);
    if (known !== undefined && isSameTask && performance.now() < this.#searchDueAt) return known;
    const places = await listPlaces(this.#mounts);
    this.isEmpty = places.length === 0;
    const answering = await findServer(this.#ports, places, signal);
    if (answering === null) throw new Error("the database's server does not answer");
    const findLogObstacle = async (server: Server) => (await answering.engine.findLogObstacle?.(inTime(server))) ?? null;
    const found = {
      ...answering,
      obstacle: answering.obstacle ?? (await useServer(this.#ports, answering, signal, findLogObstacle)),
    };
    // Another node may have written to the log since the last instance here.
    if (known !== undefined && !isSameTask) this.#aimCopy();
    this.#found = found;
    this.#searchDueAt = performance.now() + (found.obstacle === null ? watchTimes.recheckMs : watchTimes.lagMs);
    return found;
  }

  #report(): void {
    const database = this.#found?.database ?? this.#order?.database;
    const log = this.#logState;
    const known = this.#copy === undefined ? { spans: [], needsBase: false } : this.#copy.progress;
    // Until the repository has answered, the row's last report is the better knowledge.
    const progress = known ?? (log.kind === "copying" ? null : this.#order?.progress);
    if (database !== undefined && progress != null) {
      const obstacle = this.#found?.obstacle == null ? null : reasonOf(this.#found.obstacle);
      const workload = this.#found && { workload: this.#found.mount.task.workload };
      const seen = {
        database,
        ...workload,
        obstacle,
        log,
        progress,
        bases: this.#order?.bases ?? [],
        wasOff: this.#keeping !== "on",
      };
      const last = this.#receipt;
      const mayReword = performance.now() - this.#reportedAt > watchTimes.recheckMs;
      this.#receipt = nextReceipt(last, { ...seen, mayReword }, Date.now());
      if (this.#receipt === last && !this.isEmpty) return;
      this.#reportedAt = performance.now();
    }
    this.#ports.onChange();
  }

  get #logState(): LogState {
    if (this.#copy === undefined || this.#found?.obstacle != null) return { kind: "off" };
    return nextLogState(this.#receipt?.log, {
      damagedAt: this.#copy.damagedAt,
      isStopped: this.#isStopped,
      isLate: this.#lagMs > watchTimes.lagMs,
      fault: this.#fault,
    });
  }

  get #lagMs(): number {
    return performance.now() - this.#currentAt;
  }

  get #mounts(): readonly Mount[] {
    return listMounts(this.#ports.tasks()).get(this.#volume) ?? [];
  }

  get #isStopped(): boolean {
    return !this.#mounts.some(({ task }) => this.#ports.launcher.runs(task));
  }
}

/** A new password or window leaves the log where it is. */
function isSameLog(one: LogTerms, other: LogTerms): boolean {
  const placeOf = ({ cluster, application, repository, own }: LogTerms) => [cluster, application, repository.location, own?.name];
  return placeOf(one).join("\n") === placeOf(other).join("\n");
}
