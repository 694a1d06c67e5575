/** Counts the connections that the files do not allow. The kernel's sets are emptied at each reading, and the sums of a day are kept here. */
import { ipText } from "@aether/core/internal/kernel/ip";
import { selectRefusals, type Refusal } from "@aether/core/internal/network/protocol/report";
import type { Programs } from "./programs.ts";
import { refusalReasons } from "./rule-text.ts";

export interface KernelRefusal extends Pick<Refusal, "protocol" | "port" | "reason" | "count"> {
  /** IP addresses. */
  readonly from: string;
  readonly to: string;
}

/** `lastAt` is by the agent's clock, which counts from the boot. */
export interface CountedRefusal {
  readonly refusal: Refusal;
  readonly lastAt: number;
}

interface Listing {
  readonly nftables: readonly { readonly set?: { readonly elem?: readonly ListedElement[] } }[];
}

interface ListedElement {
  readonly elem: {
    readonly val: { readonly concat: readonly (string | number)[] };
    readonly counter: { readonly packets: number };
  };
}

const keptMs = 24 * 3_600_000;
const pauseMs = { shortest: 5_000, longest: 3_600_000 };
/** One caller's scan of ports must not use up the room of the others. */
const limits = { all: 1_024, ofCaller: 32 };

/** Reads the set `refused` of the table, and empties it. */
export async function takeRefusals(programs: Programs, table: string): Promise<readonly KernelRefusal[]> {
  const listing = JSON.parse(await programs.run(["nft", "--json", `list set ${table} refused`])) as Listing;
  const elements = listing.nftables.flatMap(({ set }) => set?.elem ?? []);
  if (elements.length > 0) await programs.run(["nft", `flush set ${table} refused`]);
  return elements.flatMap(({ elem: { val, counter } }) => {
    const [from = "", to = "", protocol, port, mark] = val.concat;
    const reason = refusalReasons[Number(mark)];
    if (reason === undefined || (protocol !== "tcp" && protocol !== "udp")) return [];
    // The host's table has the caller's address as a connection's mark, which is a number.
    const caller = typeof from === "number" ? ipText({ bits: 32, value: BigInt(from) }) : from;
    return { from: caller, to: String(to), protocol, port: Number(port), reason, count: counter.packets };
  });
}

export class RefusalCounts {
  readonly #counts = new Map<string, CountedRefusal>();
  #listed: readonly Refusal[] = [];
  #listedAt = -Infinity;
  #pauseMs = pauseMs.shortest;
  #hasNewKind = false;

  /** `earlier`: what the last agent had `counted`. */
  constructor(earlier: readonly CountedRefusal[] = []) {
    for (const { refusal, lastAt } of earlier) this.add(refusal, lastAt);
  }

  get counted(): readonly CountedRefusal[] {
    return [...this.#counts.values()];
  }

  add(refusal: Refusal, now: number): void {
    const { count, ...kind } = refusal;
    const key = JSON.stringify(kind);
    const known = this.#counts.get(key);
    if (known === undefined && !this.#hasRoomFor(refusal.caller)) return;
    if (known === undefined) this.#hasNewKind = true;
    this.#counts.set(key, { refusal: { ...refusal, count: count + (known?.refusal.count ?? 0) }, lastAt: now });
  }

  /**
   * Those that fit a receipt. Each change of the list is an entry in the cluster's log, so a new kind of refusal shows after a pause that
   * doubles while new ones keep coming, and changed counts only once an hour. One that has not happened for a day is forgotten.
   */
  list(now: number): readonly Refusal[] {
    const sinceMs = now - this.#listedAt;
    if (sinceMs < (this.#hasNewKind ? this.#pauseMs : pauseMs.longest)) return this.#listed;
    for (const [key, { lastAt }] of this.#counts) if (now - lastAt > keptMs) this.#counts.delete(key);
    const keepsComing = this.#hasNewKind && sinceMs < 2 * this.#pauseMs;
    this.#pauseMs = keepsComing ? Math.min(2 * this.#pauseMs, pauseMs.longest) : pauseMs.shortest;
    this.#hasNewKind = false;
    this.#listedAt = now;
    this.#listed = selectRefusals([...this.#counts.values()].map(({ refusal }) => refusal));
    return this.#listed;
  }

  #hasRoomFor(caller: string): boolean {
    const ofCaller = [...this.#counts.values()].filter(({ refusal }) => refusal.caller === caller);
    return this.#counts.size < limits.all && ofCaller.length < limits.ofCaller;
  }
}
