/**
 * Builds one backup commit as one git pack. Each thing (object) has a file of its desired ("wanted") state, and for some nouns a file of
 * its observed ("seen") state. A noun without desired state may have files of "facts", which are for people and are never restored.
 * The order of calls is `take` for each thing, `close` (which matters only in a full backup), and then `finish` or `abandon`.
 */
import { factsPath, factsText, isFactsPath } from "@aether/core/internal/cluster/backup-format/fact-files";
import { manifestFormat, manifestPath, manifestText, type Manifest } from "@aether/core/internal/cluster/backup-format/manifest";
import {
  BackupFault,
  observedFolder,
  observedFile,
  parseThing,
  pathOf,
  wantedFile,
} from "@aether/core/internal/cluster/backup-format/thing-files";
import { clusters } from "@aether/core/internal/cluster/cluster/state";
import type { Noun } from "@aether/core/internal/kernel/noun";
import type { Registry } from "@aether/core/internal/kernel/registry";
import type { Stored } from "@aether/core/internal/kernel/world";
import { Folders } from "../git/folders.ts";
import { blobOf, encodeCommit, hashObject, type Oid } from "../git/object.ts";
import { PackBuilder } from "../git/pack-builder.ts";
import type { Repository } from "../git/repository.ts";
import type { Steps } from "../git/steps.ts";
import type { LogPosition } from "../types.ts";
import { changeKindOf, Changes, formatMessage } from "./changes.ts";
import type { Thing } from "./gathered.ts";
import { readBlobText, hashDesiredState } from "./reading.ts";

/** The most things that `seenOnly` lists. */
const seenMax = 10_000;

/** The newest commit, and its folders as far as they are known. */
export interface Head {
  readonly commit: Oid | null;
  readonly manifest: Manifest | null;
  readonly folders: Folders;
}

/** A thing as it is at that position; undefined when it is not there. */
export interface TakenThing {
  readonly noun: string;
  readonly id: string;
  readonly stored: Stored | undefined;
}

export interface CommitParts {
  readonly repository: Repository;
  readonly registry: Registry;
  readonly cluster: { readonly id: string; readonly name: string };
  readonly head: Head;
  readonly moment: LogPosition;
  /** A full backup: every thing will be passed to `take`. The tree is then built from scratch, and what only the head has is removed. */
  readonly all: boolean;
  readonly steps: Steps;
  /** Called with the id of each thing's file of desired state, or null if it has none. */
  readonly onFile: (thing: Thing, file: Oid | null) => void;
}

export interface CommitMade {
  readonly head: Head & { readonly commit: Oid; readonly manifest: Manifest };
  readonly tree: Oid;
  readonly bytes: number;
  readonly things: number;
}

/** Undefined for a noun that manifests of this feature level leave out: a release does not build on a backup that names an unknown noun. */
export const codecVersionAt = ({ events, backup }: Noun, level: number): number | undefined =>
  events.some((event) => event.level <= level) ? backup?.v : undefined;

export class CommitBuilder {
  readonly changes: Changes;
  /** Things whose observed state changed but whose desired state did not; null when they are too many to list. */
  seenOnly: Thing[] | null = [];
  private readonly parts: CommitParts;
  private readonly folders: Folders;
  private readonly writer: PackBuilder;
  private readonly backedUp: ReadonlyMap<string, Noun>;
  /** By noun, how many things that are there were taken. */
  private readonly taken = new Map<string, number>();
  /** The feature level for the manifest: the head's, until the cluster's own row is taken. */
  private level: number;

  constructor(parts: CommitParts) {
    const { registry, repository, head, all } = parts;
    this.parts = parts;
    this.folders = all ? new Folders(repository, null) : head.folders;
    this.changes = new Changes(registry);
    this.writer = new PackBuilder(repository.packFolder, "backup");
    this.backedUp = new Map(registry.nouns.filter(({ backup }) => backup !== undefined).map((noun) => [noun.name, noun]));
    this.level = head.manifest?.level ?? 1;
  }

  /** Puts the files of a thing where they belong, or takes them away. */
  async take({ noun: name, id, stored }: TakenThing): Promise<void> {
    const noun = this.backedUp.get(name);
    if (noun?.backup === undefined) return this.takeFacts({ noun: name, id, stored });
    const place = pathOf(noun.backup.folder, id);
    if (stored !== undefined) this.count(name, id, stored);
    const wanted = stored === undefined ? null : wantedFile(noun, stored);
    const observed = stored === undefined ? null : observedFile(noun, stored);
    const [before, now] = await this.put(place, wanted?.text);
    if (before !== now) this.changes.add(name, id, changeKindOf(before, now));
    if (noun.backup.observed !== undefined) {
      const [seen, sees] = await this.put(`${observedFolder}/${place}`, observed?.text);
      if (before === now && seen !== sees) this.noteSeen(`${name}/${id}`);
    }
    this.parts.onFile(`${name}/${id}`, now);
    await this.breathe();
  }

  /** Whether the desired state of any of these things differs from the newest commit. Writes nothing. */
  async wantsOther(things: readonly TakenThing[]): Promise<boolean> {
    let other = false;
    for (const { noun: name, id, stored } of things) {
      const noun = this.backedUp.get(name);
      if (noun?.backup === undefined) continue;
      const file = stored === undefined ? null : wantedFile(noun, stored);
      const now = file === null ? null : hashObject(blobOf(file.text));
      this.parts.onFile(`${name}/${id}`, now);
      other ||= (await this.parts.head.folders.file(pathOf(noun.backup.folder, id))) !== now;
      await this.breathe();
    }
    return other;
  }

  /** Ends the taking. A full backup now counts as removed the things that only the head has. Afterwards {@link changes} is complete. */
  async close(): Promise<void> {
    const { head, all, steps } = this.parts;
    if (!all) return;
    await this.folders.writeFolders(this.writer, steps, head.folders);
    const nouns = new Map([...this.backedUp.values()].map((noun) => [noun.backup?.folder ?? "", noun]));
    for await (const { path, oid } of head.folders.notIn(this.folders, steps)) {
      const noun = nouns.get(path.slice(0, Math.max(0, path.indexOf("/"))));
      // A file outside the nouns' folders is no thing's desired state, so its removal is not counted as a change.
      if (noun !== undefined) this.changes.add(noun.name, await this.idIn(path, oid), "removed");
      else if (isFactsPath(this.parts.registry, path)) this.seenOnly = null;
    }
  }

  /** After {@link close}. The commit is durable and the branch at it when this resolves. */
  async finish(cause: string): Promise<CommitMade> {
    const { folders } = this;
    const { head, repository, moment, cluster, steps } = this.parts;
    // The manifest holds the hash of the desired state, so it is put in after all other folders have their ids.
    await folders.put(manifestPath, null);
    await folders.writeFolders(this.writer, steps);
    const manifest = this.manifest(hashDesiredState(await folders.top()));
    await folders.put(manifestPath, this.writer.add(blobOf(manifestText(manifest))));
    const things = Object.values(manifest.counts).reduce((sum, count) => sum + count, 0);
    const tree = await folders.write(this.writer, steps);
    const commit = this.writer.add(
      encodeCommit({
        tree,
        parents: head.commit === null ? [] : [head.commit],
        by: `Aether <aether@${cluster.name}>`,
        at: Math.floor(moment.at / 1_000),
        message: formatMessage(this.changes, moment, things, cause),
      }),
    );
    const made = await this.writer.finish(steps);
    await repository.moveHead(head.commit, commit);
    return { head: { commit, manifest, folders }, tree, bytes: made?.bytes ?? 0, things };
  }

  /** Leaves nothing behind on disk; the folders in memory are not to be used any more. */
  abandon(): Promise<void> {
    return this.writer.discard();
  }

  private async takeFacts({ noun: name, id, stored }: TakenThing): Promise<void> {
    const noun = this.parts.registry.noun(name);
    if (noun?.facts === undefined) return;
    const [before, now] = await this.put(factsPath(noun.facts, id), stored && factsText(noun, stored));
    if (before !== now) this.noteSeen(`${name}/${id}`);
    await this.breathe();
  }

  private manifest(wanted: Oid): Manifest {
    const { head, moment, cluster, all } = this.parts;
    const { index, term, at, chain } = moment;
    const counts: Record<string, number> = {};
    const codecVersions: Record<string, number> = {};
    for (const [name, noun] of this.backedUp) {
      const v = codecVersionAt(noun, this.level);
      if (v === undefined) continue;
      counts[name] = all ? (this.taken.get(name) ?? 0) : (head.manifest?.counts[name] ?? 0) + this.changes.more(name);
      codecVersions[name] = v;
    }
    const { id, name } = cluster;
    return {
      format: manifestFormat,
      cluster: { id, name },
      level: this.level,
      index,
      term,
      at,
      chain,
      counts,
      facets: codecVersions,
      wanted,
    };
  }

  /** Writes the file, or removes it if `text` is undefined. Returns its id in the head and its id now, each null for no file. */
  private async put(path: string, text: string | undefined): Promise<readonly [Oid | null, Oid | null]> {
    const blob = text === undefined ? null : blobOf(text);
    const oid = blob === null ? null : hashObject(blob);
    const there = await this.folders.put(path, oid);
    const before = this.parts.all ? await this.parts.head.folders.file(path) : there;
    if (blob !== null && before !== oid) this.writer.add(blob, oid ?? undefined);
    return [before, oid];
  }

  /** The id of a removed thing for the commit message, read from its old file so that a full and an incremental backup name it alike. */
  private async idIn(path: string, oid: Oid): Promise<string> {
    try {
      return parseThing(this.parts.registry, path, await readBlobText(this.parts.repository, oid)).id;
    } catch (error) {
      if (!(error instanceof BackupFault)) throw error;
      return path.slice(path.lastIndexOf("/") + 1);
    }
  }

  private count(noun: string, id: string, { row }: Stored): void {
    this.taken.set(noun, (this.taken.get(noun) ?? 0) + 1);
    const { featureLevel } = row as { readonly featureLevel?: unknown };
    if (noun === clusters.name && id === this.parts.cluster.name && typeof featureLevel === "number") this.level = featureLevel;
  }

  private noteSeen(thing: Thing): void {
    if (this.seenOnly === null) return;
    if (this.seenOnly.length < seenMax) this.seenOnly.push(thing);
    else this.seenOnly = null;
  }

  /** Writes the pack's buffer out when it is full, and yields to the event loop when a step is over. */
  private async breathe(): Promise<void> {
    if (this.writer.full) await this.writer.flush();
    if (this.parts.steps.due) await this.parts.steps.rest();
  }
}

/**
 * Throws {@link BackupFault} when a commit of this log position cannot follow `head`. `before`: ids of the clusters that this one was
 * recovered from. Their history is continued, even if it ends with entries that the recovery lost. That is safe because whoever restores
 * a log position checks the commit's digest against the log.
 */
export function checkFollows(
  head: Head,
  moment: LogPosition,
  cluster: { readonly id: string; readonly name: string },
  before: readonly string[],
  dir: string,
): void {
  const { manifest } = head;
  if (manifest === null || before.includes(manifest.cluster.id)) return;
  if (manifest.cluster.id !== cluster.id) {
    const theirs = `backups of cluster ${manifest.cluster.name} (${manifest.cluster.id})`;
    throw new BackupFault(`${dir} holds ${theirs}, this is ${cluster.name} (${cluster.id}): give [backup] another path`);
  }
  if (manifest.index > moment.index)
    throw new BackupFault(`${dir} has a backup of entry ${manifest.index}, and this member knows ${moment.index} entries so far`);
}
