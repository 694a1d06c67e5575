/**
 * Reads a backup's git repository: lists its commits, and what each holds or changed. "Wanted" is the desired state of a thing (one
 * object); "observed" is what the cluster has seen of it.
 */
import { manifestPath, type Manifest } from "@aether/core/internal/cluster/backup-format/manifest";
import { upcastWanted } from "@aether/core/internal/cluster/backup-format/codec-version";
import {
  BackupFault,
  observedFolder,
  parseObserved,
  parseThing,
  type WantedThing,
} from "@aether/core/internal/cluster/backup-format/thing-files";
import { migrateWanted } from "@aether/core/internal/kernel/migration";
import type { BackupCodec } from "@aether/core/internal/kernel/noun";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { Folders } from "../git/folders.ts";
import type { Oid } from "../git/object.ts";
import { inPackOrder } from "../git/pack-order.ts";
import { Repository } from "../git/repository.ts";
import { Steps } from "../git/steps.ts";
import { eventLoop } from "../timing.ts";
import { noPace, type Pace } from "../pace.ts";
import type { StoreTiming } from "../types.ts";
import { changeKindOf, parseMessage } from "./changes.ts";
import { readManifest, readBlobText } from "./reading.ts";
import { changedFiles } from "./changed-files.ts";
import type { BackedUpRow, ListedBackup, ThingChange, Verified } from "./types.ts";
import { verifyCommit } from "./verify.ts";

/** Whatever reads a commit rejects with {@link BackupFault} or ObjectDamaged when it is not what was written. */
export class BackupReader {
  readonly repository: Repository;
  private readonly registry: Registry;
  private readonly pace: Pace;
  private readonly timing: Pick<StoreTiming, "now" | "immediate">;

  /** `pace` sets the pauses between the steps of reading a whole commit. */
  constructor(
    repository: Repository,
    registry: Registry,
    pace: Pace = noPace,
    timing: Pick<StoreTiming, "now" | "immediate"> = eventLoop,
  ) {
    this.repository = repository;
    this.registry = registry;
    this.pace = pace;
    this.timing = timing;
  }

  /** Rejects with ENOENT where there is no repository. */
  static async open(dir: string, registry: Registry, pace?: Pace): Promise<BackupReader> {
    return new BackupReader(await Repository.open(dir), registry, pace);
  }

  /** The newest backups first, at most `limit`. Commits that are not backups are skipped. */
  async *list(limit: number, from?: Oid): AsyncIterable<ListedBackup> {
    let count = 0;
    for await (const { oid, commit } of this.repository.log(Number.POSITIVE_INFINITY, from)) {
      if (count >= limit) return;
      const facts = parseMessage(commit.message);
      if (facts === null) continue;
      const { subject, ...rest } = facts;
      count++;
      yield { commit: oid, ...rest, message: subject };
    }
  }

  async manifest(commit: Oid): Promise<Manifest> {
    return readManifest(this.repository, await this.treeOf(commit));
  }

  /** The desired state of every thing in the commit, in today's form, in no particular order. */
  async *things(commit: Oid): AsyncIterable<WantedThing> {
    const manifest = await this.manifest(commit);
    for await (const { thing } of this.wanted(commit)) yield this.migrated(thing, manifest);
  }

  /**
   * Whole rows, as they were: no migration has run on them, so that the log can be replayed on them. For a noun without observed state the
   * backup stores no version, index or time: the row gets 1, and those of the commit.
   */
  async *rows(commit: Oid): AsyncIterable<BackedUpRow> {
    const { index, at } = await this.manifest(commit);
    for await (const { thing, codec, path, folders } of this.wanted(commit)) {
      const { noun, id, wanted } = thing;
      if (codec.observed === undefined) {
        // Such a noun's version, index and time are in no file. No plan of a restore looks at them.
        yield { noun, stored: { id, version: 1, index, at, row: codec.row(wanted, undefined) } };
        continue;
      }
      const file = `${observedFolder}/${path}`;
      const oid = await folders.file(file);
      if (oid === null) throw new BackupFault(`${file} is missing`);
      const seen = parseObserved(this.registry, file, await readBlobText(this.repository, oid));
      const row = codec.row(wanted, seen.observed);
      yield { noun, stored: { id, version: seen.version, index: seen.index, at: seen.at, row } };
    }
  }

  /** The differences in desired state between two commits; a null `from` is an empty state. Files that they share are not read. */
  async *changes(from: Oid | null, to: Oid): AsyncIterable<ThingChange> {
    const sides = [from === null ? null : await this.side(from), await this.side(to)] as const;
    const steps = new Steps(noPace, undefined, this.timing);
    for await (const file of changedFiles(this.repository, sides[0]?.tree ?? null, sides[1].tree, isWanted)) {
      const [before, after] = await Promise.all([
        this.thingIn(file.path, file.from, sides[0]),
        this.thingIn(file.path, file.to, sides[1]),
      ]);
      const { noun, id } = (after ?? before) as WantedThing;
      const kind = changeKindOf(before, after);
      yield { noun, id, kind, from: before?.wanted, to: after?.wanted };
      if (steps.due) await steps.rest();
    }
  }

  /** What the commit itself changed: against the one before it, or against nothing where the history begins. */
  async *changesOf(commit: Oid): AsyncIterable<ThingChange> {
    const [, before] = await this.firstTwo(commit);
    yield* this.changes(before ?? null, commit);
  }

  /**
   * Recomputes the hash of every object of the commit (the newest, if left out), and reads every file. Never rejects over damage. `onThing`
   * gets each thing's desired state as it is read, which may be used only if the result is intact.
   */
  async verify(commit?: Oid, onThing?: (thing: WantedThing) => void): Promise<Verified> {
    return verifyCommit(this.repository, this.registry, commit, this.steps(), onThing);
  }

  private steps(): Steps {
    return new Steps(this.pace, undefined, this.timing);
  }

  private async *wanted(commit: Oid): AsyncIterable<{
    readonly thing: WantedThing;
    readonly codec: BackupCodec;
    readonly path: string;
    readonly folders: Folders;
  }> {
    const { tree, manifest } = await this.side(commit);
    const folders = new Folders(this.repository, tree);
    const steps = this.steps();
    for await (const files of inPackOrder(this.repository, folders.files(), steps)) {
      for (const { path, oid } of files) {
        // Tests the path's first folder, or the whole path for a file at the root.
        if (!isWanted(path.slice(0, path.indexOf("/") + 1 || undefined))) continue;
        const written = parseThing(this.registry, path, await readBlobText(this.repository, oid));
        const { thing, codec } = this.upcast(written, manifest);
        yield { thing, codec, path, folders };
        if (steps.due) await steps.rest();
      }
    }
    this.repository.forgetBlocks();
  }

  private async thingIn(path: string, oid: Oid | null, side: Side | null): Promise<WantedThing | null> {
    if (oid === null || side === null) return null;
    const { thing } = this.upcast(parseThing(this.registry, path, await readBlobText(this.repository, oid)), side.manifest);
    return this.migrated(thing, side.manifest);
  }

  private migrated(thing: WantedThing, { level }: Manifest): WantedThing {
    return { ...thing, wanted: migrateWanted(this.registry, thing.noun, thing.wanted, level) };
  }

  /** Upcasts a thing from the codec version that the manifest names for its noun (in `facets`) to this registry's. */
  private upcast(written: WantedThing, manifest: Manifest): { readonly thing: WantedThing; readonly codec: BackupCodec } {
    const codec = this.registry.noun(written.noun)?.backup as BackupCodec;
    const v = manifest.facets[written.noun];
    if (v === undefined) throw new BackupFault(`${manifestPath} does not say in which version a ${written.noun} was written`);
    return { thing: { ...written, wanted: upcastWanted(codec, v, written.wanted) }, codec };
  }

  private async side(commit: Oid): Promise<Side> {
    const tree = await this.treeOf(commit);
    return { tree, manifest: await readManifest(this.repository, tree) };
  }

  private async treeOf(commit: Oid): Promise<Oid> {
    return (await this.repository.commit(commit)).tree;
  }

  private async firstTwo(commit: Oid): Promise<Oid[]> {
    const found: Oid[] = [];
    for await (const { oid } of this.repository.log(2, commit)) found.push(oid);
    return found;
  }
}

/** One commit as it is read or compared: its root tree and its manifest. */
interface Side {
  readonly tree: Oid;
  readonly manifest: Manifest;
}

/** Whether a name at the root is of a folder of wanted things. */
const isWanted = (name: string): boolean => name !== manifestPath && name.replace(/\/$/, "") !== observedFolder;
