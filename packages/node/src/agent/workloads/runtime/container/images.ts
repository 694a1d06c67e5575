/**
 * The agent's images in its engine's store. A record, DATA/images/HEX, says which image a digest became; the file's time is its last use.
 *
 * Invariant: a tenant has records of its own, HEX.TENANT. So it runs only what it has loaded itself, whatever else the store has.
 */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { readdir, rm, stat, utimes, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { loginPath, type RegistryLogin } from "@aether/core/internal/workloads/secret/registry-login";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import type { ImageUser, ReadLogin } from "../runtime.ts";
import { failureMessage } from "../tool.ts";
import type { Image, ImageStore } from "./engine.ts";
import { podmanImages } from "./podman-images.ts";

/** An unused image is kept this long, because an update or a scheduled job may need it again. */
export const unusedMsMax = 3_600_000;

interface ImageRecord {
  readonly id: string;
  /** The store did not have it before, so the agent may remove it. */
  readonly isOurs: boolean;
}

export class Images {
  readonly #folder: string;
  readonly #tasks: string;
  readonly #store: ImageStore;
  readonly #readLogin: ReadLogin;
  readonly #loading = new Map<string, Promise<string>>();
  /** An id is the hash of an image's configuration, so a description holds for good. */
  readonly #described = new Map<string, Image>();

  constructor(dataDir: string, store = podmanImages, readLogin: ReadLogin = async () => null) {
    this.#folder = join(dataDir, store.folder);
    this.#tasks = join(dataDir, "tasks");
    this.#store = store;
    this.#readLogin = readLogin;
  }

  /** The id of the task's image. It is loaded if there is no record of it, once for all who ask meanwhile. */
  async idOf(task: ImageUser, signal = new AbortController().signal): Promise<string> {
    const file = this.#fileOf(task);
    if (task.template.stay === true) await writeFile(join(task.folder, pinOf(file)), "");
    await this.touch(task);
    while (this.#loading.has(file)) await this.#loading.get(file)?.catch(() => signal.throwIfAborted());
    const known = recordIn(file);
    if (known !== null) return known.id;
    const loading = this.#load(task, signal).finally(() => this.#loading.delete(file));
    this.#loading.set(file, loading);
    return loading;
  }

  /** As `idOf`. The engine is asked once for each image, because each call of podman delays a start. */
  async describe(task: ImageUser, signal?: AbortSignal): Promise<Image> {
    const id = await this.idOf(task, signal);
    const loadAgainIfGone = async (failure: unknown): Promise<Image> => {
      if (!(await this.forgetIfGone(task))) throw failure;
      return this.#store.describe(await this.idOf(task, signal));
    };
    const image = this.#described.get(id) ?? (await this.#store.describe(id).catch(loadAgainIfGone));
    this.#described.set(image.id, image);
    return image;
  }

  async touch(task: ImageUser): Promise<void> {
    await utimes(this.#fileOf(task), new Date(), new Date()).catch(() => undefined);
  }

  /** Drops the records of an image that somebody has removed from the store, and says whether it did. */
  async forgetIfGone(task: ImageUser): Promise<boolean> {
    const known = recordIn(this.#fileOf(task));
    if (known === null || (await this.#store.has(known.id))) return false;
    for (const { file } of this.#recordsOf(known.id)) await rm(file, { force: true });
    return true;
  }

  /** `kept` are references or digests of images that count as used. */
  async removeUnused(kept: readonly string[] = []): Promise<void> {
    const keptDigests = new Set(kept.map(hexOf));
    for (const name of await readdir(this.#folder).catch(() => [])) {
      const file = join(this.#folder, name);
      // A pin counts as a use, so that an image which was loaded ahead outlasts the gap between two revisions.
      const isPinned = (await readdir(this.#tasks).catch(() => [])).some((id) => existsSync(join(this.#tasks, id, pinOf(file))));
      if (isPinned || keptDigests.has(name.replace(/\..*/, ""))) await utimes(file, new Date(), new Date());
      if (Date.now() - (await stat(file)).mtimeMs < unusedMsMax) continue;
      const known = recordIn(file);
      const isLast = known !== null && this.#recordsOf(known.id).length === 1;
      if (isLast && known.isOurs && (await failureMessage(this.#store.remove(known.id))) !== null) continue;
      if (isLast) this.#described.delete(known.id);
      await rm(file, { force: true });
    }
  }

  /** Removes the images that this agent has loaded, and all records. An image that some container still has stays in the store. */
  async removeAll(): Promise<void> {
    const records = namesIn(this.#folder, /./).flatMap((name) => recordIn(join(this.#folder, name)) ?? []);
    for (const id of new Set(records.flatMap((record) => (record.isOurs ? record.id : []))))
      await failureMessage(this.#store.remove(id));
    await rm(this.#folder, { recursive: true, force: true });
  }

  async #load(task: ImageUser, signal: AbortSignal): Promise<string> {
    const before = await this.#store.listIds();
    const id = await this.#fetch(task, signal);
    const isOurs = !before.includes(id) || this.#recordsOf(id).some((other) => other.isOurs);
    mkdirSync(this.#folder, { recursive: true });
    writeFileSync(this.#fileOf(task), `${id} ${isOurs ? "loaded" : "found"}\n`, { flush: true });
    return id;
  }

  async #fetch(task: ImageUser, signal: AbortSignal): Promise<string> {
    const { image } = task.template;
    const explain = (remedy: string) => (cause: unknown) => {
      signal.throwIfAborted();
      if (image !== undefined && "reference" in image && droppedPattern.test(errorText(cause)))
        throw new Error(droppedText(image.reference), { cause });
      throw new Error(`cannot load the image: ${errorText(cause)}; ${remedy}`, { cause });
    };
    if (image !== undefined && "digest" in image)
      return this.#store
        .load(task.artifacts[image.digest] ?? "", task.folder, signal)
        .catch(explain(`make ${image.name} with \`${this.#store.saveCommand}\``));
    const [reference = "", host] = /^([^/]+)\/.+@sha256:[0-9a-f]{64}$/.exec(image?.reference ?? "") ?? [];
    if (host === undefined) throw new Error("the image has no digest; submit the workload with `aether run`");
    const path = loginPath(host, task.tenant);
    // A public image must load while no member answers.
    const login: RegistryLogin | Error | null = await this.#readLogin(path).catch((error: unknown) => error as Error);
    if (login instanceof Error)
      return this.#store.pull(reference, null, task, signal).catch(explain(`it had no login, because ${login.message}`));
    const remedy = login === null ? `if the image is private: aether secret set ${path} -` : `check the secret ${path}`;
    return this.#store.pull(reference, login, task, signal).catch(explain(remedy));
  }

  #recordsOf(id: string): readonly (ImageRecord & { readonly file: string })[] {
    return namesIn(this.#folder, /./).flatMap((name) => {
      const file = join(this.#folder, name);
      const record = recordIn(join(this.#folder, name));
      return record?.id === id ? { ...record, file } : [];
    });
  }

  #fileOf({ template: { image }, tenant }: ImageUser): string {
    const hex = hexOf(digestOrReference(image));
    return join(this.#folder, tenant === null ? hex : `${hex}.${tenant}`);
  }
}

/** What podman and Docker say of a registry's 404, and what Docker says of it with containerd's store. */
const droppedPattern = /manifest unknown|@sha256:[0-9a-f]{64}"?:? not found/;

const droppedText = (reference: string): string =>
  `cannot load the image: the registry does not have ${reference}. Some registries drop a digest once its tag has moved; ` +
  "push that image again, or run or deploy the file again, with a tag that never moves";

const hexOf = (name: string): string => /sha256:([0-9a-f]{64})$/.exec(name)?.[1] ?? "none";

/** A pin is a file in the folder of a task with `stay`, which may be unable to load its image again. It keeps the image without a container. */
const pinOf = (record: string): string => `pin-${basename(record)}`;

function recordIn(file: string): ImageRecord | null {
  const [, id, origin] = /^([0-9a-f]{64}) (\w+)\n$/.exec(textIn(file)) ?? [];
  return id === undefined ? null : { id, isOurs: origin === "loaded" };
}

function digestOrReference(image: ImageUser["template"]["image"]): string {
  if (image === undefined) return "";
  return "digest" in image ? image.digest : image.reference;
}
