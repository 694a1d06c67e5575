/** The nodes that were asked in one batch: each one's answer, checked, beside what the rows say of it now. */
import { agents } from "../../cluster/agent/state.ts";
import type { Bid, Tally } from "../../workloads/auction/events.ts";
import { stillChecking, type Reason } from "../../workloads/auction/reasons.ts";
import { isBidAnswer } from "../../workloads/bid/answer.ts";
import { buildLoadTerm, scoreWithLoad, type BusyRange } from "../../workloads/bid/load.ts";
import { uncheckedLack, type BidAnswer } from "../../workloads/bid/protocol.ts";
import type { World } from "../../kernel/world.ts";
import { hasTrial } from "../../workloads/spec/needs.ts";
import type { Constraints } from "../../workloads/spec/spec.ts";
import { findCandidate, ineligibility, type Candidate } from "../../workloads/placement/eligibility.ts";
import type { Account, Ledger } from "../../workloads/capacity/ledger.ts";
import { findBackupLack } from "../../workloads/placement/backup-needs.ts";

export interface Bidder extends Candidate, Pick<BidAnswer, "offer" | "lacks"> {
  readonly account: Account;
  readonly neighbours: readonly Account[];
}

/** The asked nodes that could run a workload if they had room, and the reasons of all others. */
export interface Field {
  readonly asked: number;
  readonly bidders: readonly Bidder[];
  readonly others: readonly Tally[];
  /** Undefined if load does not count among these bidders. */
  readonly busy?: BusyRange | undefined;
  /** One of the others would be a bidder, but for a trial that has not ended. */
  readonly awaitsTrial: boolean;
}

/** A failure that no node is the cause of. It names no bidders, so a preemption does nothing about it. */
export const failureWithoutBidders = (reason: Reason): Field => ({
  asked: 0,
  bidders: [],
  others: [{ ...reason, nodes: 0 }],
  awaitsTrial: false,
});

export const detailCharsMax = 300;

export class Bidders {
  readonly #heard = new Map<string, Bidder | Reason>();

  constructor(world: World, ledger: Ledger, answers: Readonly<Record<string, unknown>>) {
    for (const [name, answer] of Object.entries(answers)) this.#heard.set(name, parseBidder(world, ledger, name, answer));
  }

  /** Like `admit`, but a trial that has not ended counts as passed. */
  admitUntried(name: string, constraints: Constraints, needs: readonly string[]): Bidder | Reason {
    const bidder = this.#heard.get(name);
    const lacks = bidder === undefined || "reason" in bidder ? {} : bidder.lacks;
    const isBeingTried = (need: string): boolean => hasTrial(need) && lacks[need] === uncheckedLack;
    return this.admit(
      name,
      constraints,
      needs.filter((need) => !isBeingTried(need)),
    );
  }

  /** The node, or why it cannot run such a workload whatever room it has. */
  admit(name: string, constraints: Constraints, needs: readonly string[]): Bidder | Reason {
    const bidder = this.#heard.get(name) ?? { reason: "not-asked" };
    if ("reason" in bidder) return bidder;
    const reason = ineligibility(bidder, constraints);
    if (reason !== null) return { reason };
    const unmet = needs.filter((each) => Object.hasOwn(bidder.lacks, each));
    if (unmet.length === 0) return bidder;
    const detail = (text = ""): string => `${name}: ${text}`.slice(0, detailCharsMax).toWellFormed();
    const need = unmet.find((each) => bidder.lacks[each] !== uncheckedLack);
    // A probe that is under way says nothing about the need, and the next auction has its answer.
    if (need === undefined) return { reason: "late", detail: detail(`${stillChecking} ${unmet[0]}`) };
    return { reason: need.replace(/:.*/s, ""), detail: detail(bidder.lacks[need]) };
  }

  /** Whether the node has answered, and is not known to lack one of these needs of backups. */
  mayBackUp(name: string, needs: readonly string[]): boolean {
    const bidder = this.#heard.get(name);
    return bidder !== undefined && !("reason" in bidder) && findBackupLack(bidder, needs) === undefined;
  }
}

/** `room` is the node's score by its room alone. */
export function buildBid({ name, offer, account, neighbours }: Bidder, room: number, siblings: number, busy?: BusyRange): Bid {
  const around = neighbours.reduce((sum, { instances }) => sum + instances, 0);
  const margin = known(offer.thermalMargin);
  const wear = known(offer.wear);
  if (busy === undefined) return [name, room, siblings, margin, around, wear];
  const load = buildLoadTerm(room, offer, account.reserved.cpuMillis);
  return [name, scoreWithLoad(load, busy), siblings, margin, around, wear, load];
}

const known = (reading: number | "unknown"): number | null => (reading === "unknown" ? null : reading);

function parseBidder(world: World, ledger: Ledger, name: string, answer: unknown): Bidder | Reason {
  const candidate = findCandidate(world, name);
  if (candidate === undefined) return { reason: "duty" };
  if (answer === null) return { reason: "late", detail: name };
  if (!isBidAnswer(answer)) return { reason: "invalid" };
  const neighbours = baysAround(candidate).flatMap((bay) =>
    world.by(agents, "bay", bay).map(({ id }) => ledger.account("node", id)),
  );
  return { ...candidate, offer: answer.offer, lacks: answer.lacks, account: ledger.account("node", name), neighbours };
}

/** Slots count from 1, in rows of `chassis-columns`. Without that label there is one row. */
function baysAround({ profile: { labels } }: Candidate): readonly string[] {
  const slot = Number(labels["slot"]);
  const columns = Number(labels["chassis-columns"]) || Infinity;
  if (labels["chassis"] === undefined || !Number.isInteger(slot)) return [];
  const rowOf = (of: number): number => Math.floor((of - 1) / columns);
  const beside = [slot - 1, slot + 1].filter((other) => rowOf(other) === rowOf(slot));
  return [...beside, slot - columns, slot + columns].filter(Number.isFinite).map((other) => `${labels["chassis"]}/${other}`);
}
