/** Two cables between two bonds, and a DRBD resource that replicates over them. */
import type { FlipMode } from "@aether/core/internal/sites/bond-flip/protocol";
import type { Bond, DrbdDevice } from "@aether/core/internal/sites/facts/events";
import type { FlipsPlan } from "../../plan/bond-flip.ts";
import type { Stream } from "../../world/stream.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { End } from "./end.ts";

export const ports = ["eth1", "eth2"];

/** With the last three every probe returns. */
export const flaws = ["neverFlips", "lossy", "noPartner", "noReplication", "noMembers"] as const;
export interface Flaw {
  readonly kind: (typeof flaws)[number];
  readonly mode: FlipMode;
  /** For `neverFlips` and `noMembers`. */
  readonly end: End;
}

/** DRBD drops its connection after the first time without packets, and is up to date the second time after they pass again. */
const dropMs = 6_000;
const resyncMs = 2_000;

export class Link {
  readonly ends: End[] = [];
  /** By cable, in the world's time. */
  readonly pulledUntil = [0, 0];
  resyncsUntil = 0;
  /** Of the new mode of the latest flip. */
  flaw: Flaw | null = null;
  readonly #scene: Scene;
  readonly #plan: FlipsPlan;
  readonly #draw: Stream;
  #workedAt = 0;

  constructor(scene: Scene, plan: FlipsPlan) {
    this.#scene = scene;
    this.#plan = plan;
    this.#draw = scene.cluster.stream("flips/link");
  }

  /** Neither host is gone for good. */
  get isWhole(): boolean {
    return this.ends.length === 2 && this.ends.every(({ simHost }) => !simHost.retired);
  }

  get isReplicating(): boolean {
    return this.#now >= this.resyncsUntil && !this.ends.some((end) => this.#has("noReplication", end));
  }

  /** The share of the packets that are lost. */
  get loss(): number {
    const [a, b] = this.ends;
    if (a?.isUp !== true || b?.isUp !== true || this.#plugged.length === 0) return 1;
    if (a.mode !== b.mode) return this.#plan.mismatchLoss;
    if (a.mode === "active-backup" && this.#activeOf(a) !== this.#activeOf(b)) return 1;
    return this.#has("lossy", a) ? 0.3 : 0;
  }

  peerOf = (end: End): End | undefined => this.ends.find((other) => other !== end);

  /** Runs `arrive` unless the packet is lost. Packets overtake each other. */
  carry(arrive: () => void): void {
    if (!this.#draw.chance(this.loss)) this.#scene.cluster.world.after(this.#draw.around(1), null, "datagram", arrive);
  }

  /** Called every `ms`. */
  poll(ms: number): void {
    const { behindBond } = this.#plan;
    if (this.loss < 0.5) this.#workedAt = this.#now;
    if (this.#now - this.#workedAt > dropMs) this.resyncsUntil = Math.max(this.resyncsUntil, this.#now + ms + resyncMs);
    for (const [at, end] of this.ends.entries()) {
      const isBehindBrokenBond = at === behindBond && this.loss === 1;
      end.simHost.isUnplugged = this.isWhole && (isBehindBrokenBond || (this.#has("noMembers", end) && this.flaw?.end === end));
    }
  }

  bondOf(end: End): Bond {
    const { mode, primary, isUp } = end;
    const hasPartner = this.loss < 1 && this.peerOf(end)?.mode === mode && !this.#has("noPartner", end);
    const lacp = { partner: hasPartner ? "02:00:00:00:00:01" : null, ports: hasPartner ? this.#plugged.length : 1 };
    return {
      name: "bond0",
      mode,
      up: isUp && this.#plugged.length > 0,
      mtu: 1_500,
      primary,
      active: mode === "active-backup" ? this.#activeOf(end) : null,
      ports: ports.map((name) => ({ name, up: isUp && this.#plugged.includes(name) })),
      lacp: mode === "802.3ad" ? lacp : null,
    };
  }

  get drbd(): readonly DrbdDevice[] {
    const states = this.isReplicating
      ? { replication: "Established", disk: "UpToDate", outOfSync: false }
      : { replication: "SyncSource", disk: "Inconsistent", outOfSync: true };
    const peer = { name: "peer", connection: "Connected", role: "Secondary", client: false, protocol: "C", splitBrain: false };
    const own = { resource: "r0", volume: 0, minor: 0, role: "Primary", suspended: false, disk: "UpToDate", client: false };
    return [{ ...own, peers: [{ ...peer, ...states }] }];
  }

  #has = (kind: Flaw["kind"], { mode }: End): boolean => this.flaw?.kind === kind && this.flaw.mode === mode;
  #activeOf = ({ primary }: End): string | null => this.#plugged.find((name) => name === primary) ?? this.#plugged[0] ?? null;

  get #plugged(): readonly string[] {
    return ports.filter((_, at) => this.#now >= (this.pulledUntil[at] ?? 0));
  }

  get #now(): number {
    return this.#scene.cluster.world.now;
  }
}
