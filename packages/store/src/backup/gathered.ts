/**
 * Tracks which things have changed since the newest backup commit, so that the next backup reads only those. If they are too many, or the
 * rows or the repository were replaced as a whole, tracking is "lost" and the next backup compares everything. "Wanted" means desired
 * state: only a change of that makes a backup due.
 */
import { wantedFile } from "@aether/core/internal/cluster/backup-format/thing-files";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { byName } from "@aether/core/internal/kernel/world";
import type { EventStore } from "../types.ts";
import { blobOf, hashObject, type Oid } from "../git/object.ts";

/** More are not remembered: to find them among all rows is cheaper than to hold them. */
const gatheredMax = 50_000;
const rememberedMax = 10_000;

/** "noun/id". */
export type Thing = string;

export class Gathered {
  private readonly store: Pick<EventStore, "world" | "applied" | "onApplied">;
  private readonly registry: Registry;
  private readonly unsubscribe: () => void;
  /** The changed things, each with a log index at or after its last change. */
  private readonly changes = new Map<Thing, number>();
  /** Those of `changes` that have not been compared with the newest commit since they changed. */
  private readonly unseen = new Map<Thing, number>();
  /** The hash of a thing's desired state at its last comparison. Kept only for things that also have observed state, to tell which changed. */
  private readonly remembered = new Map<Thing, Oid>();
  /** The log index at the last call of {@link takeNews}, and the hashes of desired state that it has reported already. */
  private reportedIndex = -1;
  private readonly reported = new Map<Thing, Oid | null>();
  /** The log index up to which changes were not tracked, so that anything may have changed; -1 if tracking is complete. */
  private lostAt: number;
  /** As `lostAt`, but only for nouns with `facts` files, which hold no desired state. */
  private factsLostAt = -1;
  /** Set when a full comparison since tracking was lost has found the desired state unchanged. */
  private wasRead = false;

  constructor(store: Pick<EventStore, "world" | "applied" | "onApplied">, registry: Registry) {
    this.store = store;
    this.registry = registry;
    this.lostAt = store.applied;
    this.unsubscribe = store.onApplied((changed, applied) => {
      if (changed === null) this.lose();
      else for (const thing of changed) this.note(thing, applied);
    });
  }

  /** Whether more than the things of {@link things} may have changed. */
  get lost(): boolean {
    return this.lostAt >= 0 || this.factsLostAt >= 0;
  }

  get size(): number {
    return this.changes.size;
  }

  /** May be changed while it is walked. */
  things(): Iterable<Thing> {
    return this.changes.keys();
  }

  /** Whether the desired state may differ from the newest commit. */
  get dirty(): boolean {
    if (this.lostAt >= 0 && !this.wasRead) return true;
    for (const thing of this.unseen.keys()) {
      if (this.mayDifferInWanted(thing)) return true;
      this.unseen.delete(thing);
    }
    return false;
  }

  /** Whether the desired state may have changed since the last call. Unlike {@link dirty}, it reports a change once, backed up or not. */
  takeChanged(): boolean {
    const since = this.reportedIndex;
    this.reportedIndex = this.store.applied;
    for (const [thing, index] of this.unseen) {
      if (index <= since) continue;
      if (!this.hasObservedState(thing)) return true;
      const file = this.wantedOf(thing);
      if (file === (this.reported.get(thing) ?? this.remembered.get(thing))) continue;
      this.reported.set(thing, file);
      return true;
    }
    return false;
  }

  /** Gives up tracking: the next backup compares everything. */
  lose(): void {
    this.changes.clear();
    this.unseen.clear();
    this.remembered.clear();
    this.lostAt = this.store.applied;
    this.wasRead = false;
  }

  /** Records that a commit now covers everything up to this log index. */
  committed(index: number): void {
    dropUpTo(this.changes, index);
    this.seen(index);
    if (this.lostAt <= index) this.lostAt = -1;
    if (this.factsLostAt <= index) this.factsLostAt = -1;
  }

  /** Records that the changes up to this log index were compared, and left the desired state as it was. */
  seen(index: number): void {
    dropUpTo(this.unseen, index);
    this.reported.clear();
  }

  /**
   * Records that a full comparison at this log index found the desired state unchanged. `seenOnly` lists the things whose observed state
   * differs, which the next commit must include; null if they are too many.
   */
  compared(index: number, seenOnly: readonly Thing[] | null): void {
    if (this.lostAt > index) return;
    this.seen(index);
    this.wasRead = true;
    if (seenOnly === null) return;
    this.lostAt = -1;
    dropUpTo(this.changes, index);
    for (const thing of seenOnly) this.changes.set(thing, Math.max(index, this.changes.get(thing) ?? 0));
  }

  /** Records the hash of a thing's file of desired state; null if it has none. */
  remember(thing: Thing, file: Oid | null): void {
    if (file === null) this.remembered.delete(thing);
    else if (this.hasObservedState(thing) && (this.remembered.size < rememberedMax || this.remembered.has(thing)))
      this.remembered.set(thing, file);
  }

  close(): void {
    this.unsubscribe();
  }

  private note(thing: Thing, index: number): void {
    const { backup, facts } = this.registry.noun(nounOf(thing)) ?? {};
    if (facts !== undefined) this.noteFacts(thing, index);
    if (backup === undefined) return;
    if (this.changes.size >= gatheredMax && !this.changes.has(thing)) {
      this.lose();
      return;
    }
    this.changes.set(thing, index);
    this.unseen.set(thing, index);
  }

  /**
   * Facts are files for people, of nouns that have no desired state. So their change makes no backup due, but goes into the next one. They
   * may fill only half of `changes`.
   */
  private noteFacts(thing: Thing, index: number): void {
    if (this.changes.size < gatheredMax / 2) this.changes.set(thing, index);
    else this.factsLostAt = index;
  }

  private hasObservedState(thing: Thing): boolean {
    return this.registry.noun(nounOf(thing))?.backup?.observed !== undefined;
  }

  /** Whether the change of this thing may have touched its desired state. For a noun without observed state, every change does. */
  private mayDifferInWanted(thing: Thing): boolean {
    return !this.hasObservedState(thing) || this.wantedOf(thing) !== this.remembered.get(thing);
  }

  private wantedOf(thing: Thing): Oid | null {
    const noun = this.registry.noun(nounOf(thing));
    const stored = this.store.world.get(byName(nounOf(thing)), idOf(thing));
    const file = noun === undefined || stored === undefined ? null : wantedFile(noun, stored);
    return file === null ? null : hashObject(blobOf(file.text));
  }
}

export const nounOf = (thing: Thing): string => thing.slice(0, thing.indexOf("/"));
export const idOf = (thing: Thing): string => thing.slice(thing.indexOf("/") + 1);

function dropUpTo(things: Map<Thing, number>, index: number): void {
  for (const [thing, at] of things) if (at <= index) things.delete(thing);
}
