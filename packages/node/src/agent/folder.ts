/** An agent's data folder: docs/internals/files.md. Only the holder of the lock writes. */
import { createHash, createPrivateKey, X509Certificate } from "node:crypto";
import { chmod, readdir, readFile, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { parseJson } from "@aether/core/internal/kernel/json";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { ifMissing } from "@aether/system/internal/durable-file";
import { DiskReserve } from "./disk-reserve.ts";
import { AgentFault, type AgentDisk } from "./host.ts";
import { makeKey } from "./link/keys.ts";
import type { AgentIdentity, View } from "./ports.ts";

export const systemFolder = "/var/lib/aether-agent";
export const lockName = "agent.lock";
export const addressesFile = "addresses.json";
export const endpointsFile = "endpoints.json";
export const heldPortsFile = "held-ports.json";
export const nodeAddressesFile = "node-addresses.json";
export const machineFile = "machine.json";
export const certificatesFile = "certificates.json";
export const passwordsFile = "passwords.json";
export const logSinksFile = "log-sinks.json";
export const logSinkSecretsFile = "log-sink-secrets.json";
export const tunnelKeysFile = "network/keys.json";
export const tunnelPeersFile = "network/peers.json";
/** Exists while firewalld may have entries of this agent. They outlast a boot. */
export const firewalldFile = "network/firewalld";
export const settledViewFile = "settled-view.json";

/** The release that an upgrade has selected (cluster/upgrade/folder.ts). It is deleted on leaving: the next cluster may be older than that. */
const selectionFile = "releases/selected.json";
/** How many migrations the folder has had (old-data/migrations.ts). It is deleted with the selection. */
export const versionFile = "version.json";
const format = 1;
/** Of an observer's identity. A release that does not know observers refuses it, where it would otherwise manage the host. */
const observerFormat = 2;
const files = { identity: "agent.json", key: "agent.key", view: "view.json" };
/** What an agent has learned or made for one cluster, and must not take into another. */
const clusterFiles = [
  files.view,
  settledViewFile,
  endpointsFile,
  addressesFile,
  nodeAddressesFile,
  certificatesFile,
  passwordsFile,
  logSinksFile,
  logSinkSecretsFile,
  machineFile,
  tunnelKeysFile,
  tunnelPeersFile,
];

export class AgentFolder {
  readonly path: string;
  readonly reserve: DiskReserve;
  readonly #disk: AgentDisk;

  constructor(path: string, disk: AgentDisk) {
    this.path = resolve(path);
    this.reserve = new DiskReserve(join(this.path, "reserve"));
    this.#disk = disk;
  }

  /** Makes the folder if it is missing, and holds its lock during `work`. */
  async locked<T>(work: () => Promise<T>): Promise<T> {
    const lock = await this.reserve.withRoom(() => this.#disk.takeLock(join(this.path, lockName)));
    if ("pid" in lock)
      throw new AgentFault(
        "in-use",
        `process ${lock.pid} uses ${this.path}`,
        "stop it, or choose another folder with --data-dir",
      );
    try {
      // Only a new folder is made private. One with other content, such as /tmp, is not ours to close.
      if ((await readdir(this.path)).every((name) => name === lockName)) await chmod(this.path, 0o700);
      return await work();
    } finally {
      await lock.release();
    }
  }

  readIdentity = (): Promise<AgentIdentity | null> => this.read(files.identity);
  saveIdentity = (identity: AgentIdentity): Promise<void> =>
    this.save(files.identity, identity, identity.observeOnly ? observerFormat : format);
  readView = (): Promise<View | null> => this.read(files.view);
  saveView = (view: View): Promise<void> => this.save(files.view, view);

  /** Returns the stored private key as PEM. Throws unless it belongs to the identity's certificate. */
  async keyOf({ certificate }: AgentIdentity): Promise<string> {
    const key = await this.#key();
    if (key !== null && new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key))) return key;
    throw this.#damaged(files.key, "it is missing, or not the key of the agent's certificate");
  }

  /**
   * Prepares a join: deletes what an earlier cluster has left, and returns the key of an earlier attempt or a new one, which is then on
   * disk. With the same key, a join whose answer was lost can be repeated without a new token.
   */
  async keyForJoin(): Promise<{ readonly key: string; readonly isNew: boolean }> {
    const stored = await this.#key();
    const key = stored ?? makeKey();
    for (const file of clusterFiles) await rm(join(this.path, file), { force: true });
    await this.#disk.writeDurably(join(this.path, files.key), key);
    return { key, isNew: stored === null };
  }

  /** Deletes what belongs to the cluster. The identity is deleted last, so that a new identity never meets the old key or view. */
  async clear(): Promise<void> {
    await this.reserve.remove();
    for (const file of [...clusterFiles, selectionFile, versionFile, files.key, files.identity])
      await rm(join(this.path, file), { force: true });
  }

  async #key(): Promise<string | null> {
    const text = await this.#text(files.key);
    try {
      return text !== null && createPrivateKey(text).asymmetricKeyType === "ec" ? text : null;
    } catch {
      return null;
    }
  }

  /** Writes `content` durably as JSON, with a format number and a checksum. `file` is relative to the folder. */
  save(file: string, content: unknown, version = format): Promise<void> {
    const path = join(this.path, file);
    const text = `${JSON.stringify({ format: version, sha256: checksum(content), content })}\n`;
    return this.reserve.save(path, text, () => this.#disk.writeDurably(path, text));
  }

  /** Reads what `save` wrote. Null if the file is missing. Throws if it is damaged, or of a newer format. */
  async read<T>(file: string): Promise<T | null> {
    const text = await this.#text(file);
    if (text === null) return null;
    const stored = parseJson(text) as
      | { readonly format?: unknown; readonly sha256?: unknown; readonly content?: T }
      | null
      | undefined;
    if (stored === undefined) throw this.#damaged(file, "it is not JSON");
    const isObserver = stored?.format === observerFormat && (stored.content as AgentIdentity | undefined)?.observeOnly === true;
    if (typeof stored?.format === "number" && stored.format > format && !isObserver) {
      const message = `${join(this.path, file)} has format ${stored.format}, and this release reads format ${format}`;
      throw new AgentFault("configuration", message, "install the newer release that wrote it");
    }
    if (stored?.content === undefined || stored.sha256 !== checksum(stored.content))
      throw this.#damaged(file, "its checksum does not match");
    return stored.content;
  }

  #text(file: string): Promise<string | null> {
    return readFile(join(this.path, file), "utf8").catch(ifMissing(null));
  }

  #damaged(file: string, why: string): AgentFault {
    const hint = `run \`aether agent leave --force --data-dir ${shellWord(this.path)}\`, then join with a new token`;
    return new AgentFault("damaged", `${join(this.path, file)} is damaged: ${why}`, hint);
  }
}

const checksum = (content: unknown): string => createHash("sha256").update(JSON.stringify(content)).digest("hex");
