/** What the tunnels have learned, on disk. Without it, a node behind NAT could not be reached after a boot until it sends something itself. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { tunnelPeersFile } from "../../folder.ts";
import type { StoredPath } from "./path.ts";
import type { Peer } from "./peer.ts";
import type { TunnelPorts } from "./ports.ts";

interface Content {
  readonly seenFrom?: string | undefined;
  readonly paths: readonly (readonly [peer: string, path: StoredPath])[];
}

export class PeerFile {
  /** The address that members saw last. A new agent reports it until it has heard from them, so that its endpoints do not change twice. */
  seenFrom: string | undefined;
  readonly #ports: TunnelPorts;
  #loaded = new Map<string, StoredPath>();
  /** The JSON of what is on the disk. */
  #saved = "";
  #newest: Content | undefined;
  #saving: Promise<void> = Promise.resolve();
  #lastFailure = "";

  constructor(ports: TunnelPorts) {
    this.#ports = ports;
  }

  /** A damaged file counts as none: all of it can be learned again. */
  async load(): Promise<void> {
    const content = await this.#ports.files.read<Content>(tunnelPeersFile).catch(() => null);
    this.seenFrom = content?.seenFrom;
    this.#loaded = new Map(content?.paths);
    this.#saved = JSON.stringify(content);
  }

  /** Gives a peer's stored path once. */
  take(name: string): StoredPath | undefined {
    const path = this.#loaded.get(name);
    this.#loaded.delete(name);
    return path;
  }

  /** Writes in the background, and only a change. A full disk must not hold up the tunnels. */
  save(peers: readonly Peer[]): void {
    this.seenFrom = this.#ports.whereabouts().seenFrom ?? this.seenFrom;
    const isWaiting = this.#newest !== undefined;
    this.#newest = { seenFrom: this.seenFrom, paths: peers.map(({ planned, path }) => [planned.name, path.stored]) };
    if (!isWaiting) this.#saving = this.#saving.then(() => this.#write());
  }

  flush(): Promise<void> {
    return this.#saving;
  }

  async #write(): Promise<void> {
    const content = this.#newest;
    this.#newest = undefined;
    const text = JSON.stringify(content);
    if (text === this.#saved) return;
    try {
      await this.#ports.files.save(tunnelPeersFile, content);
      this.#saved = text;
    } catch (error) {
      if (errorText(error) !== this.#lastFailure) this.#ports.log.warn("network-peers-not-saved", { why: errorText(error) });
      this.#lastFailure = errorText(error);
    }
  }
}
