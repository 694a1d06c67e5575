/**
 * The repositories that one attempt of a job may open (docs/internals/storage.md). A job whose policy names its own repository
 * has just that one, which is at the address itself like the shared one.
 */
import { randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { JobRepository } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import {
  findOpened,
  isGenerationOf,
  locateRepository,
  parseRepositoryName,
  repositoryOf,
  sharedRepository,
  type RepositoryOwner,
} from "@aether/core/internal/storage/job/repository-names";
import type { Stored } from "../restic-output.ts";
import { isWrongPassword, lacksRepository, Restic, type ResticSetting } from "../restic.ts";
import { joinBackups } from "../two-parts.ts";
import { openFiles, type ListedFile } from "./files.ts";
import { nodePasswordOf } from "./key-file.ts";

export interface RepositoryPorts extends Omit<ResticSetting, "repository" | "passwords" | "runFolder"> {
  readonly runFolder: () => string;
  /** The key that the password with this reference gives for the repository. */
  readonly fetchKey: (name: string, password: string) => Promise<Buffer>;
}

interface Listing {
  /** The backups of all repositories as one series, oldest first. */
  readonly all: readonly Stored[];
  /** The names of those that were read, the order's own first. */
  readonly found: readonly string[];
  /** The names of those that have another password. */
  readonly unreadable: readonly string[];
  /** restic's snapshots in the one that the job works in. A backup may have two. */
  readonly snapshots: readonly Stored[];
}

/** What a job's order says of them. The copy of a database's log has no job. */
type Terms = Pick<JobOrder, "storage"> & { readonly policy: Pick<JobOrder["policy"], "repository"> };

export class Repositories {
  readonly #order: Terms;
  readonly #ports: RepositoryPorts;
  readonly #all: readonly JobRepository[];
  /** The one that the job works in. */
  #current: string;

  constructor(order: Terms, ports: RepositoryPorts) {
    const ofPolicy = { name: sharedRepository, keysFrom: [], password: order.policy.repository?.password ?? "" };
    this.#order = order;
    this.#ports = ports;
    this.#all = order.storage?.repositories ?? [ofPolicy];
    this.#current = this.#all[0]?.name ?? sharedRepository;
  }

  get names(): readonly string[] {
    return this.#all.map(({ name }) => name);
  }

  get location(): string {
    return this.#locate(this.#current).location;
  }

  /** From now on the job works in the repository that has this backup. */
  select(backup: Stored): void {
    this.#current = repositoryOf(backup);
  }

  /** `signal` ends its commands too. */
  async open(signal = this.#ports.signal, name = this.#current): Promise<Restic> {
    const { keysFrom = [], password } = findOpened(this.#all, name) ?? {};
    const passwords = [];
    for (const reference of keysFrom) passwords.push(nodePasswordOf(await this.#ports.fetchKey(name, reference)));
    if (password !== undefined) passwords.push(await this.#ports.secret(password));
    return this.openWith(passwords, name, signal);
  }

  openWith(passwords: readonly string[], name = this.#current, signal = this.#ports.signal): Promise<Restic> {
    return Restic.open({ ...this.#settingOf(name), passwords, signal });
  }

  fetchKey(password: string): Promise<Buffer> {
    return this.#ports.fetchKey(this.#current, password);
  }

  /** restic has no command for that, and `restic key add` would need the operator's password. */
  async putFile(path: string, content: string): Promise<void> {
    const setting = this.#settingOf(this.#current);
    const local = join(setting.runFolder, randomUUID());
    await writeFile(local, content, { mode: 0o600 });
    await (await openFiles(setting)).put(path, local);
  }

  /** It needs no key: restic looks for the repository before it tries the password. */
  async exists(name: string): Promise<boolean> {
    try {
      await (await this.openWith(["no password"], name)).list();
      return true;
    } catch (error) {
      if (isWrongPassword(error)) return true;
      if (lacksRepository(error)) return false;
      throw error;
    }
  }

  /** It needs no key either: each of restic's snapshots is a file. */
  async hasSnapshots(name: string): Promise<boolean> {
    return (await this.listFiles("snapshots", name)).length > 0;
  }

  /** It needs no key. Empty if the repository or the folder is missing. */
  async listFiles(folder: string, name = this.#current): Promise<readonly ListedFile[]> {
    try {
      return await (await openFiles(this.#settingOf(name))).list(folder);
    } catch (error) {
      if (await this.exists(name)) throw error;
      return [];
    }
  }

  /** Those of the present one's owner, also under its `formerNames`. It needs no key. */
  async listOtherGenerations(formerNames: readonly string[]): Promise<readonly string[]> {
    const { owner } = parseRepositoryName(this.#current);
    const generations = await this.#listGenerations([owner, ...formerNames.map((name) => ({ ...owner, name }))]);
    return generations.filter((name) => name !== this.#current);
  }

  /**
   * An operator's search may meet a stranger's repository, which must not hide the others. If no repository opens, the cluster's password
   * is the likelier fault, so the search fails.
   */
  async list(): Promise<Listing> {
    let snapshots: readonly Stored[] = [];
    const all: Stored[] = [];
    const found: string[] = [];
    const refusals = new Map<string, unknown>();
    const searched = this.#all.filter(({ withAllGenerations }) => withAllGenerations === true);
    const owners = searched.map(({ name }) => parseRepositoryName(name).owner);
    const generations = owners.length === 0 ? [] : await this.#listGenerations(owners);
    for (const name of new Set([...this.names, ...generations])) {
      const stored = await this.#listOrNull(name).catch((error: unknown) => {
        if (searched.length === 0 || !isWrongPassword(error)) throw error;
        refusals.set(name, error);
        return null;
      });
      if (stored === null) continue;
      found.push(name);
      if (name === this.#current) snapshots = stored;
      all.push(...joinBackups(stored).map((each) => (name === sharedRepository ? each : { ...each, repository: name })));
    }
    if (found.length === 0 && refusals.size > 0) throw refusals.values().next().value;
    return { all: all.toSorted((a, b) => a.at - b.at), found, unreadable: [...refusals.keys()], snapshots };
  }

  /** For a job that needs a backup. */
  async listPresent(): Promise<readonly Stored[]> {
    const { all, found } = await this.list();
    if (found.length === 0) throw new Error(`there is no repository at ${this.location}; is its storage mounted?`);
    return all;
  }

  /** The folders at the address that are named as repositories of these owners, the newest generation first. */
  async #listGenerations(owners: readonly RepositoryOwner[]): Promise<readonly string[]> {
    const folders = await (await openFiles(this.#settingOf(sharedRepository))).listFolders();
    return folders
      .filter((folder) => owners.some((owner) => isGenerationOf(owner, folder)))
      .toSorted((a, b) => parseRepositoryName(b).generation - parseRepositoryName(a).generation);
  }

  async #listOrNull(name: string): Promise<readonly Stored[] | null> {
    const password = findOpened(this.#all, name)?.password;
    // The node does not ask for the operator's password in vain.
    if (this.#order.storage !== undefined && password !== undefined && !(await this.exists(name))) return null;
    return (await this.open(undefined, name)).listSnapshots().catch((error: unknown) => {
      if (lacksRepository(error)) return null;
      throw error;
    });
  }

  #settingOf(name: string): Omit<ResticSetting, "passwords"> {
    return { ...this.#ports, runFolder: this.#ports.runFolder(), repository: this.#locate(name) };
  }

  #locate(name: string): ResticSetting["repository"] {
    const { repository = { location: "" } } = this.#order.policy;
    return { ...repository, location: locateRepository(repository.location, name) };
  }
}
