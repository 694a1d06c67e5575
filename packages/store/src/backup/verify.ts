/** Verifies a backup commit: the hash of every object, the format of every file, and the manifest against the files that are there. */
import { manifestPath, parseManifest, type Manifest } from "@aether/core/internal/cluster/backup-format/manifest";
import { upcastWanted } from "@aether/core/internal/cluster/backup-format/codec-version";
import { isFactsPath } from "@aether/core/internal/cluster/backup-format/fact-files";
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
import type { FileEntry } from "../git/folders.ts";
import { ObjectDamaged, type GitObject, type Oid, type TreeEntry } from "../git/object.ts";
import { parseTree } from "../git/tree-bytes.ts";
import { inPackOrder } from "../git/pack-order.ts";
import { NoSuchCommit, type Repository } from "../git/repository.ts";
import type { Steps } from "../git/steps.ts";
import { parseMessage } from "./changes.ts";
import { hashDesiredState, readBlobText } from "./reading.ts";
import { faultsMax, type FileFault, type Verified } from "./types.ts";

/**
 * Rejects with NoSuchCommit when there is nothing to be verified. `onThing` gets each thing's desired ("wanted") state as it is read, in
 * this registry's version. The caller may use what it got only if the result is intact.
 */
export async function verifyCommit(
  repository: Repository,
  registry: Registry,
  commit: Oid | undefined,
  steps: Steps,
  onThing: (thing: WantedThing) => void = () => undefined,
): Promise<Verified> {
  const check = new Check(repository, registry, steps, onThing);
  // Drops the repository's cache, so that what is verified is on the disk now.
  repository.forgetBlocks();
  for (const { name, why } of await repository.brokenPacks(steps)) check.fault(`objects/pack/${name}`, why);
  let oid = commit ?? null;
  if (oid === null) oid = (await check.reading("refs/heads/main", () => repository.head())) ?? null;
  if (oid === null && check.faultsTotal === 0) throw new NoSuchCommit(`${repository.dir} has no commit yet`);
  if (oid !== null) await check.commit(oid);
  repository.forgetBlocks();
  return check.result(oid ?? "");
}

class Check {
  faultsTotal = 0;
  private readonly repository: Repository;
  private readonly registry: Registry;
  private readonly steps: Steps;
  private readonly onThing: (thing: WantedThing) => void;
  private readonly faults: FileFault[] = [];
  private objects = 0;
  private files = 0;
  private manifest: Manifest | null = null;
  private readonly counts = new Map<string, number>();
  /** The paths of desired-state files that need an observed-state file and, under the same paths, the observed-state files found. */
  private readonly wanted = new Set<string>();
  private readonly observed = new Set<string>();
  /** The folders of the nouns that have observed state. */
  private readonly observing: ReadonlySet<string>;

  constructor(repository: Repository, registry: Registry, steps: Steps, onThing: (thing: WantedThing) => void) {
    this.onThing = onThing;
    this.repository = repository;
    this.registry = registry;
    this.steps = steps;
    this.observing = new Set(registry.nouns.flatMap(({ backup }) => (backup?.observed === undefined ? [] : [backup.folder])));
  }

  fault(path: string, what: string): void {
    this.faultsTotal++;
    if (this.faults.length < faultsMax) this.faults.push({ path, what });
  }

  /** Returns the result of `read`. If the data is damaged, it records a fault and returns undefined. */
  async reading<T>(path: string, read: () => Promise<T>): Promise<T | undefined> {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof ObjectDamaged || error instanceof BackupFault)) throw error;
      this.fault(path, error.message);
      return undefined;
    }
  }

  async commit(oid: Oid): Promise<void> {
    const commit = await this.reading(`commit ${oid}`, () => this.repository.commit(oid));
    this.objects++;
    if (commit === undefined) return;
    const root = await this.folder("", commit.tree);
    if (root === undefined) return;
    await this.readManifest(root);
    for await (const files of inPackOrder(this.repository, this.filesBelow("", root), this.steps)) {
      for (const file of files) {
        if (this.steps.due) await this.steps.rest();
        await this.readFile(file);
      }
    }
    this.compare(root, commit.message, commit.at);
  }

  result(commit: Oid): Verified {
    const { objects, files, faults, faultsTotal, manifest } = this;
    return { commit, sound: faultsTotal === 0, objects, files, faults, faultsTotal, manifest };
  }

  private async readManifest(root: readonly TreeEntry[]): Promise<void> {
    const entry = root.find(({ name, kind }) => name === manifestPath && kind === "blob");
    if (entry === undefined) {
      this.fault(manifestPath, "it is missing");
      return;
    }
    const text = await this.text(manifestPath, entry.oid);
    if (text === undefined) return;
    this.manifest = (await this.reading(manifestPath, () => Promise.resolve().then(() => parseManifest(text)))) ?? null;
  }

  /** All files in and below these entries, but the manifest. A damaged folder is a fault, and is passed over. */
  private async *filesBelow(prefix: string, entries: readonly TreeEntry[]): AsyncIterable<FileEntry> {
    for (const { name, kind, oid } of entries) {
      const path = prefix + name;
      if (path === manifestPath) continue;
      if (kind === "blob") yield { path, oid };
      else yield* this.filesBelow(`${path}/`, (await this.folder(path, oid)) ?? []);
    }
  }

  private async readFile({ path, oid }: FileEntry): Promise<void> {
    this.files++;
    // Files of facts are for people. No program reads them, so their hash is all that is checked.
    if (isFactsPath(this.registry, path)) return void (await this.object(path, oid));
    if (path.startsWith(`${observedFolder}/`)) this.observed.add(path.slice(observedFolder.length + 1));
    else if (this.observing.has(path.slice(0, path.indexOf("/")))) this.wanted.add(path);
    this.objects++;
    await this.reading(path, async () => this.file(path, await readBlobText(this.repository, oid)));
  }

  private file(path: string, text: string): void {
    if (path.startsWith(`${observedFolder}/`)) {
      parseObserved(this.registry, path, text);
      return;
    }
    const { noun, id, wanted } = parseThing(this.registry, path, text);
    const codec = this.registry.noun(noun)?.backup as BackupCodec;
    this.counts.set(noun, (this.counts.get(noun) ?? 0) + 1);
    const v = this.manifest?.facets[noun];
    if (this.manifest === null || v === undefined) return;
    this.onThing({ noun, id, wanted: migrateWanted(this.registry, noun, upcastWanted(codec, v, wanted), this.manifest.level) });
  }

  /** Checks that desired and observed files come in pairs, and that the manifest and the commit's message agree with the files. */
  private compare(root: readonly TreeEntry[], message: string, at: number): void {
    for (const path of this.wanted)
      if (!this.observed.delete(path)) this.fault(`${observedFolder}/${path}`, "it is missing, though what is wanted is there");
    for (const path of this.observed) this.fault(path, "it is missing, though what was seen is there");
    const { manifest } = this;
    if (manifest === null) return;
    if (hashDesiredState(root) !== manifest.wanted)
      this.fault(
        manifestPath,
        `it says ${manifest.wanted} of all that is wanted, and that is ${hashDesiredState(root)}: files were edited`,
      );
    for (const noun of new Set([...Object.keys(manifest.counts), ...this.counts.keys()])) {
      const stated = manifest.counts[noun] ?? 0;
      const found = this.counts.get(noun) ?? 0;
      if (stated !== found) this.fault(manifestPath, `it says that there are ${stated} of ${noun}, and there are ${found}`);
    }
    const facts = parseMessage(message);
    const same = facts?.index === manifest.index && facts.at === manifest.at && at === Math.floor(manifest.at / 1_000);
    if (!same) this.fault("message", `the commit's message or time is not that of entry ${manifest.index}`);
  }

  private async folder(path: string, oid: Oid): Promise<TreeEntry[] | undefined> {
    const object = await this.object(path === "" ? "/" : path, oid);
    return object === undefined ? undefined : this.reading(path, () => Promise.resolve().then(() => parseTree(object)));
  }

  private async text(path: string, oid: Oid): Promise<string | undefined> {
    const object = await this.object(path, oid);
    return object === undefined ? undefined : Buffer.from(object.bytes).toString();
  }

  /** Reading is enough: the repository verifies the hash of every object that it reads. */
  private object(path: string, oid: Oid): Promise<GitObject | undefined> {
    this.objects++;
    return this.reading(path, () => this.repository.read(oid));
  }
}
