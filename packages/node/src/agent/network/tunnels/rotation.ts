/**
 * Replaces a node's keys: it announces the next ones, gives wg0 its new key, then wg1, and reports the end. Both at once would make two
 * handshakes cross, which costs 5 s. Each step is stored before it is taken, so a restarted agent goes on from there.
 *
 * After a key has changed, the node's packets wait in WireGuard's queue until its peers have heard of that. So each step after the first
 * waits until the members are there to pass it on, and until every peer could also find the new key without them.
 */
import { isDeepStrictEqual } from "node:util";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { reportLimits } from "@aether/core/internal/network/protocol/report";
import type { NetworkNodeView } from "@aether/core/internal/network/protocol/view-key";
import { pause } from "@aether/system/internal/wait";
import { tunnelKeysFile } from "../../folder.ts";
import { makeKeyPairs, publicHalves, type StoredKeys } from "./keys.ts";
import type { Peer } from "./peer.ts";
import type { TunnelPorts } from "./ports.ts";

export interface RotationOwner {
  ownView(): NetworkNodeView;
  peers(): readonly Peer[];
  /** Gives the kernel the keys, and then reports them. It never rejects. */
  publish(): Promise<void>;
}

const pollMs = 500;
/** Peers usually follow within a moment, and naming them costs an entry in the log. */
const namedAfterMs = 5_000;

export class Rotation {
  keys: StoredKeys;
  /** The peers that hold it up. */
  waitsFor: readonly string[] = [];
  readonly #ports: TunnelPorts;
  readonly #owner: RotationOwner;
  #phase: "idle" | "running" | "stopped" = "idle";
  /** The peers that have shown since the last step that they know the next keys. */
  readonly #ready = new Set<string>();
  #steppedAt: number;
  #lastFailure = "";

  constructor(ports: TunnelPorts, owner: RotationOwner, keys: StoredKeys) {
    this.#ports = ports;
    this.#owner = owner;
    this.keys = keys;
    this.#steppedAt = ports.clock.now();
  }

  /** Begins or resumes what the view orders. It can be repeated. */
  follow(): void {
    if (this.#phase === "idle") void this.#run();
  }

  stop(): void {
    this.#phase = "stopped";
  }

  async #run(): Promise<void> {
    this.#phase = "running";
    while (this.#isDue()) {
      const mayStep = this.keys.next === undefined || (await this.#arePeersReady());
      if (mayStep && this.#isDue()) await this.#step();
      await pause(this.#ports.clock, pollMs);
    }
    if (this.#phase === "running") this.#phase = "idle";
  }

  /** An order counts if it differs, since indexes can go back in a recovery. */
  #isDue(): boolean {
    const { rotation = this.keys.rotated } = this.#owner.ownView();
    return this.#phase !== "stopped" && (this.keys.next !== undefined || rotation !== this.keys.rotated);
  }

  async #step(): Promise<void> {
    const keys = this.#afterStep();
    try {
      await this.#ports.files.save(tunnelKeysFile, keys);
    } catch (error) {
      if (errorText(error) !== this.#lastFailure) this.#ports.log.warn("network-keys-not-saved", { why: errorText(error) });
      this.#lastFailure = errorText(error);
      return;
    }
    this.keys = keys;
    this.#ready.clear();
    this.#steppedAt = this.#ports.clock.now();
    if (keys.next === undefined) this.#ports.log.info("network-keys-rotated", { order: keys.rotated });
    await this.#owner.publish();
  }

  #afterStep(): StoredKeys {
    const { present, rotated, next } = this.keys;
    if (next === undefined)
      return { present, rotated, next: { keys: makeKeyPairs(this.#ports), order: this.#owner.ownView().rotation ?? rotated } };
    const device = (["direct", "relayed"] as const).find((one) => present[one].publicKey !== next.keys[one].publicKey);
    if (device === undefined) return { present, rotated: next.order };
    return { present: { ...present, [device]: next.keys[device] }, rotated, next };
  }

  async #arePeersReady(): Promise<boolean> {
    if (!this.#isAnnounced()) return false;
    const nextKey = this.keys.next?.keys.direct.publicKey;
    await Promise.all(
      this.#laggards().map(async (peer) => {
        if ((await peer.ask())?.knowledge?.nextKey === nextKey) this.#ready.add(peer.planned.name);
      }),
    );
    const names = this.#laggards().map(({ planned }) => planned.name);
    const isLate = this.#ports.clock.now() - this.#steppedAt >= namedAfterMs;
    const waitsFor = isLate ? names.toSorted().slice(0, reportLimits.rotationWaitsFor) : [];
    if (!isDeepStrictEqual(waitsFor, this.waitsFor)) {
      this.waitsFor = waitsFor;
      this.#ports.onChange();
    }
    return names.length === 0 && this.#isAnnounced();
  }

  /** A peer whose path is broken has no traffic to lose. */
  #laggards(): readonly Peer[] {
    return this.#owner.peers().filter(({ planned, path }) => path.state !== "broken" && !this.#ready.has(planned.name));
  }

  /** Whether the members have the keys as they are now, and can be told of the next step. */
  #isAnnounced(): boolean {
    const { present, next } = this.keys;
    const { keys, nextKeys } = this.#owner.ownView();
    const isInView = isDeepStrictEqual([keys, nextKeys], [publicHalves(present), next && publicHalves(next.keys)]);
    return isInView && this.#ports.isInContact();
  }
}
