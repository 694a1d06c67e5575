/**
 * The settings that a member runs with: those of its own file until the cluster has been configured (`ClusterConfigured`), and from then on
 * what the cluster's row says. They are kept in the file too, so that the member begins with them next time.
 */
import { dirname, join } from "node:path";
import { make as redact, value as reveal, type Redacted } from "effect/Redacted";
import { routesIn } from "@aether/core/internal/config/hosts-settings";
import { parseMemberSettings, type MemberSettings } from "@aether/core/internal/config/member-settings";
import type { NodeFile } from "@aether/core/internal/config/node-file";
import type { RaftTiming } from "@aether/core/internal/config/raft-timing";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import type { World } from "@aether/core/internal/kernel/world";
import { writePrivateFile } from "@aether/system/internal/durable-file";
import type { Log } from "../../base/process/log.ts";
import { rewriteNodeFile } from "./node-file-text.ts";

export interface MemberConfigurationParts {
  readonly file: Pick<NodeFile, "raft" | "history" | "backup"> & Partial<Pick<NodeFile, "advertise">>;
  /** Where the file lies; null when the environment held it. */
  readonly path: string | null;
  /** The access token of the backups' git remote. */
  readonly token: Redacted | null;
  readonly log: Log;
}

/** Beside the member's file, mode 0600. */
const tokenFile = "backup-token";

const serverOf = (remote: string | null): string => URL.parse(remote ?? "")?.origin ?? "";

export class MemberConfiguration {
  readonly #path: string | null;
  readonly #log: Log;
  readonly #listeners = new Set<() => void>();
  readonly #advertise: string;
  #routes: NodeFile["routes"] | null = null;
  #settings: MemberSettings;
  #token: Redacted | null;
  /** The server that the token is for. Null when it came without one: the next settings then name the server. */
  #tokenServer: string | null;
  /** How the member's file names the token, such as `file:PATH`. */
  #tokenReference: string | null;
  #index = 0;
  #version = 0;
  #tokenVersion = 0;
  #startedTiming: RaftTiming | null = null;
  #writing: Promise<void> = Promise.resolve();

  constructor({ file: { raft, history, backup, advertise = "" }, path, token, log }: MemberConfigurationParts) {
    const { remoteToken, ...others } = backup;
    this.#settings = { raft, history, backup: others };
    this.#tokenReference = remoteToken;
    this.#advertise = advertise;
    this.#path = path;
    this.#token = token;
    this.#tokenServer = serverOf(backup.remote);
    this.#log = log;
  }

  get settings(): MemberSettings {
    return this.#settings;
  }

  /** The routes of this member's entry in `[[hosts]]`; null while those of its file apply. */
  get routes(): NodeFile["routes"] | null {
    return this.#routes;
  }

  /**
   * The token of the backups' remote; null if it is for another server. Token and settings arrive separately, and a member that was down
   * gets only the settings.
   */
  get token(): Redacted | null {
    return this.#isTokenForRemote() ? this.#token : null;
  }

  /** A counter that rises with each change of the token. */
  get tokenVersion(): number {
    return this.#tokenVersion;
  }

  /** Index of the entry that the settings are from; 0 while they are the file's own. */
  get index(): number {
    return this.#index;
  }

  /** A counter that rises with each change of the settings or the token. */
  get version(): number {
    return this.#version;
  }

  /** Whether Raft runs with another timing than the settings have. A new timing applies only when the member starts. */
  get wantsRestart(): boolean {
    return this.#startedTiming !== null && JSON.stringify(this.#startedTiming) !== JSON.stringify(this.#settings.raft);
  }

  /** Returns the timing for the Raft that is being started, and remembers it for `wantsRestart`. */
  startRaft(world: World): RaftTiming {
    this.take(world);
    this.#startedTiming = this.#settings.raft;
    return this.#startedTiming;
  }

  /** Adopts the configuration in the cluster's row. It is cheap when that has not changed. */
  take(world: World): void {
    const row = theCluster(world)?.row;
    const { configurationIndex = 0 } = row ?? {};
    if (configurationIndex === this.#index) return;
    this.#index = configurationIndex;
    const settings = parseMemberSettings(row?.configuration);
    if (settings === null) {
      this.#log.warn("configuration", {
        index: configurationIndex,
        why: "it does not say what members need: the old settings stay",
      });
      return;
    }
    this.#settings = settings;
    this.#tokenServer ??= serverOf(settings.backup.remote);
    this.#routes = routesIn(row?.configuration, this.#advertise);
    this.#log.info("configuration", { index: configurationIndex, restart: this.wantsRestart });
    this.#announceChange();
  }

  /**
   * Stores a new token, or none, and returns whether that was a change. `remote` is the git remote that it is for. Rejects when the token
   * cannot be written.
   */
  async setToken(token: string | null, remote?: string): Promise<boolean> {
    const server = remote === undefined ? null : serverOf(remote);
    const isSame = (this.#token === null ? null : reveal(this.#token)) === token;
    const isSameServer = server === null ? this.#isTokenForRemote() : server === this.#tokenServer;
    if (isSame && (token === null || isSameServer)) {
      this.#tokenServer = server;
      return false;
    }
    if (this.#path !== null && token !== null) {
      if (server !== null && server !== this.#tokenServer) {
        // After a crash the file must not pair the old remote with the new token.
        this.#tokenReference = null;
        this.#save();
        await this.#writing;
      }
      const path = join(dirname(this.#path), tokenFile);
      await writePrivateFile(path, `${token}\n`);
      this.#tokenReference = `file:${path}`;
    }
    if (token === null) this.#tokenReference = null;
    this.#token = token === null ? null : redact(token);
    this.#tokenServer = server;
    this.#tokenVersion += 1;
    this.#announceChange();
    await this.#writing;
    return true;
  }

  /** Calls back after each change, until the function returned is called. */
  onChange(changed: () => void): () => void {
    this.#listeners.add(changed);
    return () => void this.#listeners.delete(changed);
  }

  #isTokenForRemote(): boolean {
    return this.#tokenServer === null || this.#tokenServer === serverOf(this.#settings.backup.remote);
  }

  #announceChange(): void {
    this.#version += 1;
    this.#save();
    for (const changed of this.#listeners) changed();
  }

  /** A member whose file cannot be written goes on: at its next start its rows tell it the same. */
  #save(): void {
    const path = this.#path;
    if (path === null) return;
    const { raft, history, backup } = this.#settings;
    const routes = this.#routes === null ? {} : { routes: this.#routes };
    const remoteToken = this.#isTokenForRemote() ? this.#tokenReference : null;
    const parts = { ...routes, raft, history, backup: { ...backup, remoteToken } };
    this.#writing = this.#writing
      .then(() => rewriteNodeFile(path, parts))
      .catch((error: Error) => this.#log.warn("configuration-not-written", { path, message: error.message }));
  }
}
