/** Finds the node where an instance fits after stopping the least important others. */
import { plus, type BidRules, type Reservation } from "../../workloads/bid/protocol.ts";
import { computeScore } from "../../workloads/bid/score.ts";
import { byText } from "../../kernel/sort-steps.ts";
import type { World } from "../../kernel/world.ts";
import { placements, type Placement } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { Bidder } from "./bidders.ts";
import { hasUnkeptRootDisk } from "../../workloads/placement/unkept-root-disk.ts";

/** A victim's priority is at least this much lower, as in Nomad, so that workloads of like rank do not displace each other. */
const priorityGap = 10;

export interface Claim {
  readonly reservation: Reservation;
  readonly priority: number;
  readonly rules: BidRules;
  /** Placements that this batch has ordered to stop. */
  readonly stopped: ReadonlySet<string>;
}

export interface Eviction {
  readonly bidder: Bidder;
  /** None when those that are stopping already make room. */
  readonly victims: readonly Placement[];
  /** The highest priority among them. */
  readonly cost: number;
}

export const cheapestEviction = (world: World, bidders: readonly Bidder[], claim: Claim): Eviction | undefined =>
  bidders
    .flatMap((bidder) => evictionOn(world, bidder, claim) ?? [])
    .toSorted((a, b) => a.cost - b.cost || a.victims.length - b.victims.length || byText(a.bidder.name, b.bidder.name))[0];

function evictionOn(world: World, bidder: Bidder, { reservation, priority, rules, stopped }: Claim): Eviction | undefined {
  const fits = (reserved: Reservation): boolean =>
    typeof computeScore(reservation, { offer: bidder.offer, limits: bidder.profile.limits, reserved }, rules) === "number";
  const weaker: { readonly placement: Placement; readonly rank: number }[] = [];
  let staying = bidder.account.reserved;
  for (const placement of world.by(placements, "node", bidder.name)) {
    const { id, row } = placement;
    if (row.stop === null && !stopped.has(id)) {
      const rank = world.get(workloads, row.workload)?.row.spec.priority ?? Infinity;
      if (row.workloadType === "daemon" || row.stay === true || rank > priority - priorityGap) continue;
      if (hasUnkeptRootDisk(world, row)) continue;
      weaker.push({ placement, rank });
    }
    staying = plus(staying, row.reservation, -1);
  }
  if (!fits(staying)) return undefined;
  // All of them gone is enough. Spare each that still fits, the most important first.
  const victims: typeof weaker = [];
  for (const each of weaker.toSorted((a, b) => b.rank - a.rank)) {
    const spared = plus(staying, each.placement.row.reservation);
    if (fits(spared)) staying = spared;
    else victims.push(each);
  }
  return { bidder, victims: victims.map(({ placement }) => placement), cost: victims[0]?.rank ?? -1 };
}
