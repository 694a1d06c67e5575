/**
 * The bids that a batch has computed for one field and one demand. An auction changes the room of its winner only, so the next auction
 * scores that node again, and takes the other bids from here.
 */
import type { Bid } from "../../workloads/auction/events.ts";
import type { Reservation } from "../../workloads/bid/protocol.ts";
import type { Bidder } from "./bidders.ts";

interface Kept {
  readonly bid: Bid;
  /** The ledger replaces this object at each charge. */
  readonly reserved: Reservation;
  readonly siblings: number;
}

export class KeptBids {
  readonly #kept = new Map<Bidder, Kept>();

  find(bidder: Bidder, siblings: number): Bid | undefined {
    const kept = this.#kept.get(bidder);
    return kept?.reserved === bidder.account.reserved && kept.siblings === siblings ? kept.bid : undefined;
  }

  keep(bidder: Bidder, siblings: number, bid: Bid): void {
    // The bid of a node in a chassis also changes with the instances of its neighbours.
    if (bidder.neighbours.length === 0) this.#kept.set(bidder, { bid, reserved: bidder.account.reserved, siblings });
  }
}
