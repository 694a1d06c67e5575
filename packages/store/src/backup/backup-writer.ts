/**
 * Writes the state of a cluster into its git repository, incrementally. Each commit is the state at one log position. A few changed things
 * are read from the live rows at once; many are read from a frozen state while the cluster goes on. "Wanted" means desired state.
 *
 * If it is killed at any point, the branch is either unchanged or at the new commit. Commits are deterministic: the same state of the same
 * cluster, with the same parent and cause, gives the same commit on any member.
 */
import type { Registry } from "@aether/core/internal/kernel/registry";
import { listFormerClusterIds } from "@aether/core/internal/cluster/cluster/state";
import { byName } from "@aether/core/internal/kernel/world";
import { eventLoop } from "../timing.ts";
import type { FolderTree } from "../folder-tree.ts";
import { Folders } from "../git/folders.ts";
import { BranchMoved, Repository } from "../git/repository.ts";
import { Steps } from "../git/steps.ts";
import { noPace, sharingPace, type Pace } from "../pace.ts";
import type { EventStore, LogPosition, StoreTiming } from "../types.ts";
import { checkFollows, codecVersionAt, CommitBuilder, type CommitMade, type Head } from "./commit-builder.ts";
import { Gathered, idOf, nounOf, type Thing } from "./gathered.ts";
import { readManifest } from "./reading.ts";
import type { BackupMade } from "./types.ts";

/** Up to this many changed rows are read from the live state in one turn of the event loop, which takes some milliseconds. */
const atOnceMax = 2_000;
/** The longest that a backup blocks the leader's event loop at a time, since commits to the log run on it too. */
const stepMs = 3;
/** Bytes of folders that stay in memory from one commit to the next: those of about 300,000 files. */
const heldMax = 16 * 1024 * 1024;

export interface BackupWriterOptions {
  readonly dir: string;
  readonly store: Pick<EventStore, "world" | "applied" | "moment" | "freeze" | "onApplied">;
  readonly registry: Registry;
  readonly cluster: { readonly id: string; readonly name: string };
  /** Between steps when there is much to go through. Default: {@link sharingPace}. */
  readonly pace?: Pace;
  readonly timing?: Pick<StoreTiming, "now" | "immediate">;
  /** Where the files of `dir` are, if not there. */
  readonly tree?: FolderTree;
}

export interface BackupOptions {
  /** A commit even when nothing that is wanted has changed. */
  readonly force?: boolean;
}

interface Written {
  readonly made: CommitMade;
  readonly moment: LogPosition;
  readonly changed: number;
}

export class BackupWriter {
  readonly repository: Repository;
  private readonly options: BackupWriterOptions;
  /** Tracks the things that have changed since the newest commit. When it has `lost` track, the next backup compares everything. */
  private readonly gathered: Gathered;
  /** Null until it is read. */
  private head: Head | null = null;
  private busy = false;
  /** Counts the calls of {@link reset}, so that a backup notices one that came while it was written. */
  private resets = 0;

  private constructor(options: BackupWriterOptions, repository: Repository) {
    this.options = options;
    this.repository = repository;
    this.gathered = new Gathered(options.store, options.registry);
  }

  /** Makes the repository if there is none; what an earlier writer left behind is removed. */
  static async open(options: BackupWriterOptions): Promise<BackupWriter> {
    return new BackupWriter(options, await Repository.create(options.dir, options.tree));
  }

  /** Whether the desired state may differ from the newest commit. It is cheap, and may be a false alarm. */
  get dirty(): boolean {
    return this.gathered.dirty;
  }

  /** Whether what is wanted may have changed since the last call. */
  takeChanged(): boolean {
    return this.gathered.takeChanged();
  }

  /**
   * Writes a commit; null when nothing that is wanted has changed. `cause`: one line for people. One at a time. Rejects when the disk does,
   * with ObjectDamaged, BranchMoved, or BackupFault for a repository that this cluster cannot go on from. Then the branch is where
   * it was, or at a commit that is whole, and the next backup looks at everything.
   */
  async backup(cause: string, { force = false }: BackupOptions = {}): Promise<BackupMade | null> {
    if (this.busy) throw new Error("one backup is written at a time");
    this.busy = true;
    try {
      return await this.write(cause, force);
    } catch (error) {
      this.reset();
      throw error;
    } finally {
      this.busy = false;
    }
  }

  /** The repository may be another than it was: the next backup compares everything with it. */
  reset(): void {
    this.resets++;
    this.head = null;
    this.gathered.lose();
  }

  close(): void {
    this.gathered.close();
  }

  private async write(cause: string, force: boolean): Promise<BackupMade | null> {
    const { dir, timing = eventLoop } = this.options;
    const began = timing.now();
    const { resets } = this;
    const head = await this.readHead();
    const few = !this.gathered.lost && this.gathered.size <= atOnceMax;
    const written = await (few ? this.writeFew(head, cause, force) : this.writeMany(head, cause, force));
    if (resets !== this.resets) throw new BranchMoved(`${dir} was replaced while a backup was written`);
    if (written === null) return null;
    const { made, moment, changed } = written;
    const { commit, manifest, folders } = made.head;
    this.gathered.committed(moment.index);
    this.head = folders.held <= heldMax ? made.head : { commit, manifest, folders: new Folders(this.repository, made.tree) };
    const { index, at } = moment;
    const { bytes, things } = made;
    return { commit, index, at, tookMs: timing.now() - began, bytes, things, changed, wanted: manifest.wanted };
  }

  /** Reads the changed rows synchronously, at the current log position. Rows are immutable, so they can then be processed at leisure. */
  private async writeFew(head: Head, cause: string, force: boolean): Promise<Written | null> {
    const { store } = this.options;
    const moment = store.moment();
    const things = [...this.gathered.things()].map((thing) => {
      const noun = nounOf(thing);
      const id = idOf(thing);
      return { noun, id, stored: store.world.get(byName(noun), id) };
    });
    const builder = this.builder(head, moment, false, noPace);
    if (!force && !(await builder.wantsOther(things))) {
      this.gathered.seen(moment.index);
      return null;
    }
    for (const thing of things) await builder.take(thing);
    return { made: await builder.finish(cause), moment, changed: builder.changes.total };
  }

  /** Reads all rows, or those of many changed things, from a frozen state. */
  private async writeMany(head: Head, cause: string, force: boolean): Promise<Written | null> {
    const { store, pace = sharingPace() } = this.options;
    const frozen = await store.freeze();
    const all = this.gathered.lost;
    try {
      // The set has every thing that changed up to the frozen position. For one that changed later, the frozen row is written.
      const wanted = all ? null : new Set(this.gathered.things());
      const builder = this.builder(head, frozen, all, pace);
      for await (const rows of frozen.rows(wanted === null ? undefined : (thing) => wanted.has(thing)))
        for (const { noun, stored } of rows) {
          await builder.take({ noun, id: stored.id, stored });
          wanted?.delete(`${noun}/${stored.id}`);
        }
      for (const thing of wanted ?? []) await builder.take({ noun: nounOf(thing), id: idOf(thing), stored: undefined });
      await builder.close();
      if (force || builder.changes.total > 0)
        return { made: await builder.finish(cause), moment: frozen, changed: builder.changes.total };
      await builder.abandon();
      // An incremental build has edited the head's folders in memory, so they must be read again. A full one has left them alone.
      this.head = all ? head : null;
      if (all) this.gathered.compared(frozen.index, builder.seenOnly);
      else this.gathered.seen(frozen.index);
      return null;
    } finally {
      await frozen.close();
    }
  }

  private builder(head: Head, moment: LogPosition, all: boolean, pace: Pace): CommitBuilder {
    const { registry, cluster, dir, timing, store } = this.options;
    checkFollows(head, moment, cluster, listFormerClusterIds(store.world), dir);
    const onFile = (thing: Thing, file: string | null): void => this.gathered.remember(thing, file);
    return new CommitBuilder({
      repository: this.repository,
      registry,
      cluster,
      head,
      moment,
      all,
      steps: new Steps(pace, undefined, timing, stepMs),
      onFile,
    });
  }

  private async readHead(): Promise<Head> {
    const commit = await this.repository.head();
    if (this.head?.commit === commit) return this.head;
    // Another writer has moved the branch, so the tracked changes no longer apply.
    if (this.head !== null) this.gathered.lose();
    if (commit === null) return { commit, manifest: null, folders: new Folders(this.repository, null) };
    const { tree } = await this.repository.commit(commit);
    const manifest = await readManifest(this.repository, tree);
    // If a noun's files were written in another codec version, everything is written again.
    const written = (noun: Registry["nouns"][number]): boolean =>
      codecVersionAt(noun, manifest.level) === manifest.facets[noun.name];
    if (!this.options.registry.nouns.every(written)) this.gathered.lose();
    return { commit, manifest, folders: new Folders(this.repository, tree) };
  }
}
