/** A workload has a row here while nobody can take one of its instances. Auctions that were won are only in the log. */
import type { EventContext } from "../kernel/event.ts";
import type { Table } from "../kernel/world.ts";
import { auctionId, type AuctionEvent, type Tally } from "./events.ts";

export interface AuctionRow {
  readonly auction: string;
  readonly reasons: readonly Tally[];
}

export const auctions: Table<AuctionRow, "reason"> = {
  name: "auction",
  indexes: { reason: ({ reasons }) => reasons.map(({ reason }) => reason) },
};

export function evolveAuction(row: AuctionRow | undefined, event: AuctionEvent, { index }: EventContext): AuctionRow | undefined {
  if (event.type === "AuctionFailed") return { auction: auctionId(index, event.n), reasons: event.others };
  return event.type === "AuctionWon" ? row : undefined;
}
