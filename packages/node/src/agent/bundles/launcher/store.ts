/** The content of the installed and the previous bundle, by digest. It serves repairs and rollbacks without the bundle's file. */
import { createReadStream } from "node:fs";
import { rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { BundleFile, RoleIndex } from "@aether/core/internal/bundles/format/role-index";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { ifMissing, listFolder, makeFolder, syncFolder } from "@aether/system/internal/durable-file";
import { hashFile } from "@aether/system/internal/hash-file";
import { BadBundle, verifiedContent } from "../../../host/role-bundle/verified.ts";
import type { BundleSource } from "../../../host/role-bundle/source.ts";
import { writeSynced } from "../../../host/role-bundle/write-synced.ts";
import { LauncherFault } from "./events.ts";
import { statePath } from "./state.ts";

export const storedPath = (root: string, { digest }: BundleFile): string => statePath(root, "store", digest.slice(7));

/** Each content once. */
export function listContents({ launcher, sbom, components }: RoleIndex): readonly BundleFile[] {
  const all = [launcher, sbom, ...components.flatMap(({ files }) => files)];
  return [...new Map(all.map((file) => [file.digest, file])).values()];
}

export const digestFile = async (path: string): Promise<string> => `sha256:${await hashFile(path)}`;

export class Store {
  readonly #root: string;
  readonly #source: BundleSource | undefined;
  readonly #signal: AbortSignal;
  /** Digests whose files were written or read in full by this run. */
  readonly #verified = new Set<string>();

  constructor(root: string, source: BundleSource | undefined, signal: AbortSignal) {
    this.#root = root;
    this.#source = source;
    this.#signal = signal;
  }

  /** By size only, so that a run with nothing to do reads no gigabytes. `stage` checks the digest before each use. */
  async listMissing(index: RoleIndex): Promise<readonly BundleFile[]> {
    const missing: BundleFile[] = [];
    for (const file of listContents(index))
      if ((await stat(storedPath(this.#root, file)).catch(ifMissing(null)))?.size !== file.bytes) missing.push(file);
    return missing;
  }

  /** The path of the verified content. It is fetched if it is missing or damaged. */
  async stage(file: BundleFile, onBytes?: (bytes: number) => void): Promise<string> {
    const path = storedPath(this.#root, file);
    if (await this.#holds(file)) return path;
    await makeFolder(dirname(path), 0o755);
    try {
      await writeSynced(`${path}.draft`, this.fetch(file, onBytes), 0o644);
      await rename(`${path}.draft`, path);
    } finally {
      await rm(`${path}.draft`, { force: true });
    }
    await syncFolder(dirname(path));
    this.#verified.add(file.digest);
    return path;
  }

  /** Writes nothing. */
  async read(file: BundleFile): Promise<Buffer> {
    const chunks: Uint8Array[] = [];
    const content = (await this.#holds(file)) ? createReadStream(storedPath(this.#root, file)) : this.fetch(file);
    for await (const chunk of content) chunks.push(Buffer.from(chunk as Uint8Array));
    return Buffer.concat(chunks);
  }

  /** The content from the source. It throws at its end if it is not what the index says. */
  async *fetch(file: BundleFile, onBytes?: (bytes: number) => void): AsyncIterable<Uint8Array> {
    const source = this.#source;
    if (source === undefined)
      throw new LauncherFault("state", `the host's copy of ${file.name} is missing or damaged`, "run aetherd bundle repair FILE");
    try {
      for await (const chunk of verifiedContent(source, file, this.#signal)) {
        this.#signal.throwIfAborted();
        onBytes?.(chunk.length);
        yield chunk;
      }
    } catch (error) {
      if (error instanceof BadBundle) throw new LauncherFault("digest", error.message, "get a new copy of the bundle");
      throw new LauncherFault("source", `cannot read ${file.name} from the bundle: ${errorText(error)}`, "try again");
    }
  }

  async prune(kept: readonly RoleIndex[]): Promise<void> {
    const needed = new Set(kept.flatMap(listContents).map((file) => storedPath(this.#root, file)));
    const folder = statePath(this.#root, "store");
    for (const name of await listFolder(folder)) if (!needed.has(join(folder, name))) await rm(join(folder, name));
  }

  async #holds(file: BundleFile): Promise<boolean> {
    if (this.#verified.has(file.digest)) return true;
    if ((await digestFile(storedPath(this.#root, file)).catch(ifMissing(null))) !== file.digest) return false;
    this.#verified.add(file.digest);
    return true;
  }
}
