/** Evaluates a member on trial from outside, by routes that every release has. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { StateDigest } from "@aether/store/internal/types";
import type { PeerHttp } from "../member/peer-http.ts";
import { gatherStatuses, type PeerStatus } from "../member/peer-status.ts";
import { whyNeeded } from "./may-restart.ts";
import type { Verdict } from "./trial-supervisor.ts";

const askMs = 2_000;
/** How long the member must answer reads without a break to pass its trial. */
const steadyMs = 2_000;

export class TrialMonitor {
  readonly #http: PeerHttp;
  readonly #clusterId: string;
  readonly #address: string;
  readonly #now: () => number;
  /** Digests of the state, by log index. Under load two members seldom answer at the same index, so all are kept until the trial ends. */
  readonly #digests = { own: new Map<number, string>(), others: new Map<number, Set<string>>() };
  #lastOwn: PeerStatus | undefined;
  #servingSince: number | null = null;
  /** Digests up to here may be the old release's own work. */
  #firstIndex: number | null = null;

  constructor(http: PeerHttp, clusterId: string, address: string, now: () => number) {
    this.#http = http;
    this.#clusterId = clusterId;
    this.#address = address;
    this.#now = now;
  }

  async poll(): Promise<Verdict> {
    const read = await this.#http.ask("GET", this.#address, apiPaths.cluster.get, askMs);
    const seen = read.ok && read.status === 200 ? await this.#gather() : null;
    if (seen === null) {
      this.#servingSince = null;
      const readError = read.ok ? (read.body as { readonly message?: string } | null)?.message : read.why;
      return { kind: "open", why: `it answers no reads (${readError ?? "no peer status"})` };
    }
    this.#servingSince ??= this.#now();
    const first = (this.#firstIndex ??= seen.own.applied);
    const [own = [], ...others] = await Promise.all([this.#address, ...seen.addresses].map((address) => this.#digestAt(address)));
    const kept = this.#digests;
    for (const { index, digest } of [...own, ...seen.own.checkpoints]) kept.own.set(index, digest);
    for (const { index, digest } of [...others.flat(), ...seen.others.flatMap((one) => one.checkpoints)])
      kept.others.set(index, (kept.others.get(index) ?? new Set<string>()).add(digest));
    const common = [...kept.own.keys()].filter((index) => index >= first && kept.others.has(index));
    const split = common.find((index) => kept.others.get(index)?.has(kept.own.get(index) ?? "") !== true);
    if (split !== undefined) return { kind: "differs", why: `its state differs from the other members' at index ${split}` };
    if (common.length === 0 && seen.own.voters.some((id) => id !== seen.own.member))
      return { kind: "open", why: "its state could not be compared with another member's" };
    return this.#now() - this.#servingSince >= steadyMs
      ? { kind: "passed" }
      : { kind: "open", why: "it has only just begun to answer" };
  }

  async canBeSpared(): Promise<boolean> {
    // If the member on trial does not answer in time, its last status is used: the quorum may still depend on it.
    const seen = await this.#gather(this.#lastOwn);
    return seen !== null && whyNeeded(seen.own, seen.others) === null;
  }

  async #gather(
    otherwise?: PeerStatus,
  ): Promise<{ own: PeerStatus; others: readonly PeerStatus[]; addresses: readonly string[] } | null> {
    const [own = otherwise] = await gatherStatuses(this.#http, this.#clusterId, [this.#address], askMs);
    if (own === undefined) return null;
    this.#lastOwn = own;
    const addresses = own.nodes.flatMap(({ name, address, left }) =>
      name === own.node || address === null || left ? [] : [address],
    );
    return { own, addresses, others: await gatherStatuses(this.#http, this.#clusterId, addresses, askMs) };
  }

  async #digestAt(address: string): Promise<readonly StateDigest[]> {
    const reply = await this.#http.ask("GET", address, apiPaths.health.member, askMs);
    const digest = reply.ok ? (reply.body as { readonly digest?: StateDigest | null } | null)?.digest : null;
    return digest === undefined || digest === null ? [] : [digest];
  }
}
