/**
 * Writes the applied state to disk in the background. A flush is one atomic, synced batch of everything that changed, with the applied
 * index. Durability comes from the Raft log; a flush only shortens the next start. Writers run one at a time.
 *
 * A flush takes the changed rows in one synchronous step. It then copies their bytes in small steps, and yields to the event loop between
 * them.
 */
import { failpoints } from "@aether/core/internal/kernel/failpoint";
import type { EntryId, Index } from "@aether/raft/internal/types";
import type { StoreTiming } from "../types.ts";
import type { AppliedState } from "./applied-state.ts";
import { digestBytes } from "./audit-chain.ts";
import { FlushBuffer } from "./flush-buffer.ts";
import { indexesIn } from "./history-index.ts";
import { KnownPacks } from "./known-packs.ts";
import type { PackRun, Packs } from "./pack-list.ts";
import type { Rows, TakenRow } from "./rows.ts";
import { bareKey, keyNumber, kindRange, metaKey, numberKey, rowKey, withGeneration } from "./state-db.ts";
import type { StateDb, StateOp, StateView } from "./state-db.ts";
import { RunningSum, encodeMeta, buildHead } from "./state-meta.ts";
import type { StateMeta } from "./state-meta.ts";
import { Damaged, unseal } from "./value-codec.ts";

/** The most rows hashed or copied, bytes of them, and packs deleted in one step, which should take a millisecond or less. */
const stepRows = 256;
const stepBytes = 512 * 1024;
const stepPacks = 512;
/**
 * For each entry that a turn of the event loop has applied, a flush handles this many more rows before it yields again. It handles each row
 * twice, so at most half as many rows change meanwhile as it writes. With one step a turn, a busy member's flushes grow to all its rows.
 */
const rowsPerEntry = 4;
/** Chain digests in one value. */
const chainEntries = 4_096;

export class StateDisk {
  readonly db: StateDb;
  /** What the next write of `meta` builds on; runs ahead of {@link durable} while a write is under way. */
  private meta: StateMeta;
  /** The entry up to which everything is on disk. */
  durable: EntryId;
  /** The count and the sum of the CRCs of all records on disk. `meta` stores it, so that a start notices a lost or outdated record. */
  private sum: RunningSum;
  /** The packs on disk, by kind: `s` has remembered answers, `h` history and `c` chain digests. A pack is one value for many entries. */
  private packs: Packs;
  private readonly timing: StoreTiming;
  private readonly buffer = new FlushBuffer();
  /** Settles when the last writer in line has finished. */
  private turn: Promise<void> = Promise.resolve();
  /** The flush that waits for its turn, if there is one. */
  private queued: Promise<Index> | null = null;

  constructor(db: StateDb, meta: StateMeta, packs: Packs, timing: StoreTiming) {
    this.db = db;
    this.timing = timing;
    this.meta = meta;
    this.durable = meta.applied;
    this.sum = new RunningSum(meta.disk);
    this.packs = packs;
  }

  get generation(): number {
    return this.meta.generation;
  }

  /** Makes everything applied at the moment of writing durable; calls made while one waits its turn share it. */
  flush(state: AppliedState): Promise<Index> {
    this.queued ??= this.exclusive(() => {
      this.queued = null;
      return this.write(state);
    });
    return this.queued;
  }

  /** Flushes, and freezes what was flushed before anything else is written. The view must be closed. */
  freeze(state: AppliedState): Promise<{ meta: StateMeta; answerPacks: number; view: StateView }> {
    return this.exclusive(async () => {
      await this.write(state);
      return { meta: this.meta, answerPacks: this.packs.s.size, view: this.db.view() };
    });
  }

  /** Runs `f` while no one else writes. A rejection is the caller's to make fatal. */
  exclusive<T>(f: () => Promise<T>): Promise<T> {
    const result = this.turn.then(f);
    this.turn = result.then(
      () => undefined,
      () => undefined,
    );
    return result;
  }

  /** Writes `meta` as it is. Only inside {@link exclusive}. */
  writeMeta(): Promise<void> {
    return this.db.write([this.metaOp()]);
  }

  /** A new generation has been written in full and `meta` names it: go on from there. Only inside {@link exclusive}. */
  adopt(meta: StateMeta, packs: Packs): void {
    this.meta = meta;
    this.durable = meta.applied;
    this.sum = new RunningSum(meta.disk);
    this.packs = packs;
  }

  /**
   * Indexes of the entries about `thing` at or after `from`, ascending, at most `limit`, memory and disk together. Rejects with
   * Damaged when a pack on disk is altered or gone.
   */
  async history(state: AppliedState, thing: string, from: Index, limit: number): Promise<readonly Index[]> {
    // memory, view and what must be in it are of the same moment, so nothing falls between them; what is in both is dropped below
    const recent = state.history.recent(thing);
    const name = Buffer.from(thing);
    const runs = this.packs.h.runsWith(name, from);
    const { generation, durable } = this;
    const keyOf = (first: number) => withGeneration(generation, numberKey("h", first));
    const view = this.db.view();
    const found: number[] = [];
    const scanRun = async ({ packs, end }: PackRun): Promise<void> => {
      const known = new KnownPacks(packs, durable.index);
      const range = { gte: keyOf(packs[0]!.first), lt: end === undefined ? kindRange(generation, "h").lt : keyOf(end) };
      for await (const page of view.scan(range))
        for (const [key, value] of page) {
          const bare = bareKey(key);
          const first = keyNumber(bare);
          known.meets(first, value);
          for (const index of indexesIn(first, unseal(bare, value), name)) if (index >= from) found.push(index);
          if (found.length >= limit) return;
          await this.othersTurn();
        }
      known.end();
    };
    try {
      for (const run of runs) if (found.length < limit) await scanRun(run);
    } finally {
      await view.close();
    }
    const last = found[found.length - 1] ?? 0;
    return [...found, ...recent.filter((index) => index >= from && index > last)].slice(0, limit);
  }

  /**
   * The chain digest this member recorded at `index`, undefined when it is no longer (or not yet) kept. Rejects with Damaged when
   * what is on disk of it is altered or gone.
   */
  async chainAt(state: AppliedState, index: Index): Promise<Uint8Array | undefined> {
    const recent = state.trail.recent(index);
    if (recent !== undefined) return Buffer.from(recent);
    const { generation } = this;
    const pack = this.packs.c.holding(index);
    if (pack === undefined) return undefined;
    const bare = numberKey("c", pack.first);
    const sealed = await this.db.get(withGeneration(generation, bare));
    // trimmed, or replaced with the whole state, while it was read
    if (generation !== this.generation || this.packs.c.holding(index)?.first !== pack.first) return undefined;
    if (sealed === undefined) throw new Damaged(`the chain digests from ${pack.first} on are gone`);
    const digests = unseal(bare, sealed);
    const at = (index - pack.first) * digestBytes;
    return at + digestBytes > digests.length ? undefined : Buffer.from(digests.subarray(at, at + digestBytes));
  }

  /** Forgets history and digests of entries below `first`. In steps, between which flushes take their turns. */
  async trim(first: Index): Promise<void> {
    await failpoints.at?.("beforeTrim");
    const { generation } = this;
    for (let more = true; more;) {
      more = await this.exclusive(async () => {
        if (this.generation !== generation) return false;
        const ops = [...this.dropPacks("c", first, stepPacks), ...this.dropPacks("h", first, stepPacks)];
        if (ops.length === 0) return false;
        this.meta = { ...this.meta, disk: this.sum.value };
        await this.db.write([...ops, this.metaOp()]);
        return true;
      });
    }
  }

  private async write(state: AppliedState): Promise<Index> {
    // Nothing is new. The index is even lower when a restore has replaced `state` while this flush waited.
    if (state.applied.index <= this.meta.applied.index) return this.meta.applied.index;
    const endStep = this.paceAgainst(state);
    await this.prepare(state, endStep);
    // from here to the next await everything is of one moment
    const head = buildHead(state);
    const rows = state.rows.takeDirty();
    const answers = state.sessions.takeFresh();
    const { floor } = state.sessions;
    const digests = state.trail.unflushed();
    const history = state.history.take();
    const ops: StateOp[] = [];
    this.buffer.reset();
    for (const { first, bytes } of answers) this.pushPack(ops, "s", first, bytes);
    let inStep = 0;
    let bytesInStep = 0;
    for (const row of rows) {
      if (inStep === stepRows || bytesInStep >= stepBytes) {
        await endStep();
        inStep = 0;
        bytesInStep = 0;
      }
      bytesInStep += this.pushRow(ops, state.rows, row);
      inStep++;
    }
    for (const pack of history) {
      if (pack !== null) this.pushPack(ops, "h", pack.first, pack.bytes);
      // Yields inside a large pack (null) and between packs, but not after the last.
      if (pack?.more !== false) await endStep();
    }
    for (let i = 0; i < digests.digests.length; i += chainEntries * digestBytes) {
      this.pushPack(ops, "c", digests.first + i / digestBytes, digests.digests.subarray(i, i + chainEntries * digestBytes));
    }
    ops.push(...this.dropPacks("s", floor + 1, Number.POSITIVE_INFINITY));
    this.meta = { ...head, generation: this.generation, disk: this.sum.value };
    ops.push(this.metaOp());
    if (failpoints.at !== null) await failpoints.at("beforeFlush");
    await this.db.write(ops);
    if (failpoints.at !== null) await failpoints.at("afterFlush");
    this.durable = head.applied;
    state.trail.flushed(head.applied.index);
    state.history.flushed();
    state.rows.dropRemoved(rows);
    return head.applied.index;
  }

  /** Hashes rows and packs answers in steps, so that the synchronous part of {@link write} has only what is applied meanwhile to do. */
  private async prepare(state: AppliedState, endStep: () => Promise<void>): Promise<void> {
    for (let left = state.rows.staleCount; left > 0;) {
      const settled = state.rows.settleSome(Math.min(left, stepRows), stepBytes);
      // A digest that was requested meanwhile has hashed all rows.
      left = settled === 0 ? 0 : left - settled;
      if (left > 0) await endStep();
    }
    for (let { seq } = state.sessions; state.sessions.packAhead(seq);) await endStep();
  }

  /** Returns what a flush calls between two steps. It yields, unless the last turn has applied enough to need further steps. */
  private paceAgainst(state: AppliedState): () => Promise<void> {
    let stepsOwed = 0;
    return async () => {
      if (stepsOwed-- > 0) return;
      const before = state.applied.index;
      await this.othersTurn();
      stepsOwed = Math.floor(((state.applied.index - before) * rowsPerEntry) / stepRows);
    };
  }

  /** Returns the bytes that it has copied. */
  private pushRow(ops: StateOp[], rows: Rows, taken: TakenRow): number {
    const bare = rowKey(taken.noun, taken.id);
    const before = rows.diskCrc(taken);
    if (before !== null) this.sum.remove(before);
    if (taken.isLive) {
      const bytes = rows.takenBytes(taken);
      rows.written(taken, this.pushSealed(ops, bare, bytes));
      return bytes.length;
    }
    if (before !== null) {
      ops.push({ type: "del", key: this.key(bare) });
      rows.erased(taken);
    }
    return 0;
  }

  private pushPack(ops: StateOp[], kind: keyof Packs, first: number, bytes: Uint8Array): void {
    this.packs[kind].add(first, this.pushSealed(ops, numberKey(kind, first), bytes));
    if (kind === "h") this.packs.h.noteThings(bytes);
  }

  /** Forgets at most `max` packs that lie wholly below `floor`, never the newest, and returns the deletions for the database. */
  private dropPacks(kind: keyof Packs, floor: number, max: number): StateOp[] {
    return this.packs[kind].takeBelow(floor, max).map(({ first, crc }) => {
      this.sum.remove(crc);
      return { type: "del", key: this.key(numberKey(kind, first)) };
    });
  }

  private pushSealed(ops: StateOp[], bare: Uint8Array, payload: Uint8Array): number {
    const { op, crc } = this.buffer.put(this.generation, bare, payload);
    this.sum.add(crc);
    ops.push(op);
    return crc;
  }

  private metaOp(): StateOp {
    return { type: "put", key: metaKey, value: encodeMeta(this.meta) };
  }

  private key(bare: Uint8Array): Uint8Array {
    return withGeneration(this.generation, bare);
  }

  /** Lets waiting input and timers run. */
  othersTurn(): Promise<void> {
    return new Promise((resolve) => this.timing.immediate(resolve));
  }
}
