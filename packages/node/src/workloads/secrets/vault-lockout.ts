/**
 * Vault locks a role after five refused logins, and counts those of all members together (docs/concepts/user-lockout). So in a cluster of
 * five or more, members tell each other of refusals in their peer status, and log in three at a time.
 */
import { hash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { FellowLogins } from "@aether/cloud/internal/secrets/vault";
import type { PeerStatus } from "../../cluster/member/peer-status.ts";

type Peer = Pick<PeerStatus, "node" | "refusedLogins">;

const lockedAfter = 5;
/** One refusal is no reason to wait, since its cause may be that member's address. One and a whole wave must stay below the lock. */
const refusalsMin = 2;
const waveSize = 3;
/** Two rounds of peer statuses, and a login. */
const waveMs = 2_500;
/** Vault forgets its count after 15 minutes without a refusal. */
const quietMs = 16 * 60_000;
/** How long a refusal stays in the peer status. */
const toldMs = 3_600_000;

/** Identifies credentials in the peer status. It is too short to check a guess of the secret ID against. */
const markOf = (credentials: string): string => hash("sha256", credentials).slice(0, 6);

export class LoginTurns implements FellowLogins {
  readonly #node: string;
  readonly #now: () => number;
  readonly #wait: (ms: number) => Promise<unknown>;
  readonly #refusedAt = new Map<string, number>();
  #peers: readonly Peer[] = [];

  constructor(node: string, now = () => performance.now(), wait: (ms: number) => Promise<unknown> = sleep) {
    this.#node = node;
    this.#now = now;
    this.#wait = wait;
  }

  /** For the peer status. */
  get refusedLogins(): Readonly<Record<string, number>> {
    for (const [mark, at] of this.#refusedAt) if (this.#now() - at > toldMs) this.#refusedAt.delete(mark);
    return Object.fromEntries(Array.from(this.#refusedAt, ([mark, at]) => [mark, Math.round(this.#now() - at)]));
  }

  heard(peers: readonly Peer[]): void {
    this.#peers = peers;
  }

  note(credentials: string, isRefused: boolean): void {
    if (isRefused) this.#refusedAt.set(markOf(credentials), this.#now());
    else this.#refusedAt.delete(markOf(credentials));
  }

  /** Waits for this member's wave. Returns 0 if it may log in, or else how many milliseconds it must stay away from Vault. */
  async awaitTurn(credentials: string): Promise<number> {
    if (this.#peers.length + 1 < lockedAfter) return 0;
    const wave = Math.floor(this.#peers.filter(({ node }) => node < this.#node).length / waveSize);
    if (wave > 0 && this.#pauseMs(credentials) === 0) await this.#wait(wave * waveMs);
    return this.#pauseMs(credentials);
  }

  #pauseMs(credentials: string): number {
    const told = [this.refusedLogins, ...this.#peers.map(({ refusedLogins }) => refusedLogins)];
    const ages = told.flatMap((each) => each?.[markOf(credentials)] ?? []);
    return ages.length < refusalsMin ? 0 : Math.max(0, quietMs - Math.min(...ages));
  }
}
