/**
 * One running member of a data folder: log, snapshots, event store, consensus and transport, put together and taken
 * apart in the right order.
 */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import type { RaftTiming } from "@aether/core/internal/config/raft-timing";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { startDriver, type Driver } from "@aether/raft/internal/driver/driver";
import { defaultDriverOptions } from "@aether/raft/internal/driver/default-options";
import { systemClock } from "@aether/raft/internal/driver/system-clock";
import type { LogStorage, NodeId, OpenVerdict, SnapshotStore, Transport } from "@aether/raft/internal/types";
import { openEventStore, StateLost } from "@aether/store/internal/events/open";
import type { EventStore, EventStoreOptions, LogRetention, Submission } from "@aether/store/internal/types";
import type { Rejection } from "@aether/core/internal/kernel/command";
import { sharedTimer } from "../../host/shared-timer.ts";
import { hastenFirstElection } from "./first-election.ts";

/** What Raft starts from, as it was found in a log that opened intact or with only a torn tail. */
type Boot = Extract<OpenVerdict, { v: "clean" | "tornTail" }>["boot"];

export interface MemberParts<T extends Transport> {
  readonly member: NodeId;
  readonly dataDir: string;
  readonly registry: Registry;
  readonly storage: LogStorage;
  readonly boot: Boot;
  readonly snapshots: SnapshotStore;
  /** Asked once the rows are open, which may say another timing than the member's file. */
  readonly raft: (store: EventStore) => RaftTiming;
  /** How many entries are kept behind the newest snapshot. It is a function because the setting can change. */
  readonly keepEntries: () => number;
  readonly retention?: LogRetention;
  /** The time that entries get from this member while it leads, Unix milliseconds. */
  readonly now: () => number;
  readonly unsealFor?: EventStoreOptions["unsealFor"];
  /** Called once the store is open, because its rows have the members' addresses. */
  readonly makeTransport: (store: EventStore) => T;
  readonly addressOf: (store: EventStore, member: NodeId) => string | undefined;
  /**
   * The rejoin check: asks other members whether this disk is an older copy, which lacks what it has acknowledged. Returns why it may not
   * take part, or null. It is called once the rows are open, and before Raft sends anything.
   */
  readonly vouch: (store: EventStore) => Promise<string | null>;
  /** Ends the process; a failing disk and a broken invariant end here. */
  readonly onFatal: (error: Error) => never;
  readonly onDenied: (s: Submission, r: Rejection) => void;
  readonly onFailed?: (command: string, error: unknown) => void;
  /** The state folder was damaged and is rebuilt from snapshot and log. */
  readonly onRecovered: (why: string) => void;
}

export interface RunningMember<T extends Transport = Transport> {
  readonly member: NodeId;
  readonly store: EventStore;
  readonly driver: Driver;
  readonly transport: T;
  readonly storage: LogStorage;
  /** Rows flushed, sockets and files closed. Safe to call twice. */
  stop(): Promise<void>;
}

/** What is on disk contradicts itself or what others know of it: this member id cannot go on. */
export interface StateRefused {
  readonly refused: string;
}

/**
 * A flush writes the changed rows to disk. It only shortens the next start, which reads 16,384 entries in a fraction of a second. The longer
 * it waits, the more often a row changes between two flushes, and the fewer bytes and syncs a commit costs.
 */
const storeLimits = { flushMs: 2_000, flushRows: 10_000, maxInFlight: 16_384 };
/**
 * Log entries between snapshots: often enough that a lagging member needs a short one, rare enough to cost nothing. A low `keepEntries`
 * asks for a small log, so snapshots then come sooner: after five times that number.
 */
const snapshotEvery = (keepEntries: number): number => Math.min(50_000, Math.max(1_000, 5 * keepEntries));

/**
 * Opens the store and starts Raft. Resolves refused when the rows are ahead of the log or too far behind it, or when the rejoin check
 * fails; the log is then still open, and the caller closes it.
 */
export async function startMember<T extends Transport>(p: MemberParts<T>): Promise<RunningMember<T> | StateRefused> {
  const store = await openStore(p);
  if ("refused" in store) return store;
  const { applied } = store.stateMachine;
  const beyond = `its rows are of entry ${applied}, but its log ends at ${p.boot.last.index}`;
  const refused = applied > p.boot.last.index ? beyond : await p.vouch(store);
  if (refused !== null) {
    await store.close();
    return { refused };
  }
  const transport = p.makeTransport(store);
  const driver = startDriver({
    id: p.member,
    boot: { ...p.boot, applied, membership: store.membership },
    log: p.storage,
    snapshots: p.snapshots,
    transport,
    stateMachine: store.stateMachine,
    clock: { ...systemClock, after: (ms, run) => sharedTimer.after(ms, run) },
    rng: Math.random,
    addressOf: (member) => p.addressOf(store, member),
    options: { ...defaultDriverOptions, ...p.raft(store), onFatal: p.onFatal },
  });
  store.attach(driver);
  hastenFirstElection(driver, sharedTimer);
  // A node's row has its address, so Raft must look its peers up again when one changes.
  const unsubscribe = store.onApplied((changed) => {
    if (changed === null) return driver.refreshPeers();
    for (const thing of changed) if (thing.startsWith("node/")) return driver.refreshPeers();
  });
  let stopped: Promise<void> | null = null;
  const stop = async (): Promise<void> => {
    unsubscribe();
    await driver.stop();
    await transport.close();
    await store.close();
    await p.storage.close();
  };
  return { member: p.member, store, driver, transport, storage: p.storage, stop: () => (stopped ??= stop()) };
}

async function openStore(p: MemberParts<Transport>): Promise<EventStore | StateRefused> {
  const options = {
    ...storeLimits,
    get snapshotEveryEntries() {
      return snapshotEvery(p.keepEntries());
    },
    dir: join(p.dataDir, "state"),
    now: p.now,
    drawBits: makeBitSource(),
    unsealFor: p.unsealFor,
    get keepEntries() {
      return p.keepEntries();
    },
    retention: p.retention,
    onFatal: p.onFatal,
    onDenied: p.onDenied,
    onFailed: p.onFailed,
    onRecovered: p.onRecovered,
  };
  try {
    return await openEventStore(options, p.registry, p.storage.view, p.snapshots, p.boot.snap);
  } catch (error) {
    if (error instanceof StateLost) return { refused: error.message };
    throw error;
  }
}

const bitsBytes = 16;
const poolBytes = 512 * bitsBytes;

/**
 * Returns a source of 32 random hex digits for each call. It draws many at a time, because asking the system for each command is costly
 * under load.
 */
function makeBitSource(): () => string {
  let pool = randomBytes(poolBytes).toString("hex");
  let at = 0;
  return () => {
    if (at === pool.length) {
      pool = randomBytes(poolBytes).toString("hex");
      at = 0;
    }
    at += 2 * bitsBytes;
    return pool.slice(at - 2 * bitsBytes, at);
  };
}
