/** Stores a machine's tree with restic, and makes sure that restic has read no placeholder. */
import { afterRestoreTags } from "../after-restore.ts";
import { followBackup, forgetAttempts } from "../upload.ts";
import { hostOf, type Job } from "../job.ts";
import { isIncomplete, timeText, type Restic } from "../restic.ts";
import { isNamedByContent } from "./format.ts";
import type { BackupTree } from "./tree.ts";
import { ownerTags } from "../ownership.ts";

/** restic could not take all unchanged files from the parent, so the snapshot has zeros in their place. It is forgotten. */
export class UnusableParent extends Error {}

/** Of the snapshots that hold a part of a backup. It is no volume's and no machine's, so nothing lists or restores them. */
export const partialHostOf = ({ order }: Job): string => hostOf(`partial:${order.vm?.instance}`, order.tenant);

export class Upload {
  readonly #job: Job;
  readonly #restic: Restic;
  readonly #tree: BackupTree;
  #parent: string | undefined;
  #addedBytes = 0;
  readonly #partials: string[] = [];

  constructor(job: Job, restic: Restic, tree: BackupTree, parent: string | undefined) {
    this.#job = job;
    this.#restic = restic;
    this.#tree = tree;
    this.#parent = parent;
  }

  /** Frees the room of the files that are staged. QEMU's overlays grow meanwhile, so `signal` ends it when the node's disk runs short. */
  async storePart(signal: AbortSignal): Promise<void> {
    const { id } = await this.#store(partialHostOf(this.#job), [], signal);
    this.#parent = id;
    this.#partials.push(id);
    await this.#tree.releaseStaged();
  }

  async finish(tags: readonly string[]): Promise<{ id: string; bytes: number; addedBytes: number }> {
    const { vm, tenant } = this.#job.order;
    const stored = await this.#store(hostOf(vm?.instance ?? "", tenant), [...tags, ...afterRestoreTags(this.#job.order)]);
    // The next backup removes them otherwise.
    if (this.#partials.length > 0) await this.#restic.run(["forget", ...this.#partials]).catch(() => undefined);
    return { ...stored, addedBytes: this.#addedBytes };
  }

  async #store(host: string, ownTags: readonly string[], signal?: AbortSignal): Promise<{ id: string; bytes: number }> {
    const job = this.#job;
    const tags = [`cluster=${job.order.cluster}`, `job=${job.id}`, ...ownerTags(job.order), ...ownTags].flatMap((tag) => [
      "--tag",
      tag,
    ]);
    const parent = this.#parent === undefined ? ["--force"] : ["--parent", this.#parent, "--ignore-inode", "--ignore-ctime"];
    const { onLine, summarize } = followBackup(job);
    job.reportProgress({ step: "backing up" });
    await this.#tree.complete();
    const uploader = signal === undefined ? this.#restic : await job.restic(signal);
    const words = ["backup", "--json", "--host", host, "--time", timeText(job.order.at), ...tags, ...parent, "."];
    try {
      await uploader.run(words, { through: ['cd -- "$0" && exec "$@"', this.#tree.folder], onLine });
      const { id, bytes, addedBytes } = summarize();
      await this.#verifyPlaceholders(id);
      this.#addedBytes += addedBytes;
      return { id, bytes };
    } catch (error) {
      // The overlays must not wait for a slow repository. The next backup forgets the parts.
      signal?.throwIfAborted();
      await forgetAttempts(job, this.#restic).catch((failure: unknown) => {
        // A snapshot that is known to be wrong must not stay unnoticed.
        if (error instanceof UnusableParent || isIncomplete(error)) throw failure;
      });
      // restic says so if the parent's blobs are missing.
      throw isIncomplete(error) && this.#tree.hasPlaceholders ? new UnusableParent(String(error)) : error;
    }
  }

  /** Each line of `restic diff` is "+", "-" or the kinds of change, and a path. A file that is named by its content can only come or go. */
  async #verifyPlaceholders(id: string): Promise<void> {
    if (this.#parent === undefined || !this.#tree.hasPlaceholders) return;
    let read: string | undefined;
    const onLine = (line: string): void => {
      const [, change, path = ""] = /^(\S+) +\/(\S+)$/.exec(line) ?? [];
      if (isNamedByContent(path) && change !== "-" && !this.#tree.isStaged(path)) read = path;
    };
    await this.#restic.run(["diff", "--no-lock", this.#parent, id], { onLine });
    if (read !== undefined) throw new UnusableParent(`restic has not taken ${read} from the backup ${this.#parent}`);
  }
}
