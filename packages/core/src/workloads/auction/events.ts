/** Auctions in the log. Their thing is the workload's name; one auction's ID is "INDEX-N", its entry and its number there. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, Index, NodeName } from "../../kernel/fields.ts";
import { Resources } from "../spec/spec.ts";

const Reading = Schema.NullOr(Schema.Int);
const Score = between(1, 1_000);
/** The `LoadTerm` of bid/load.ts. */
const LoadTerm = Schema.Tuple([Score, Reading, Reading, Index]);

/**
 * Node, score, instances of the workload in the node's spread domain, thermal margin, instances on its neighbours in the chassis, wear.
 * The load follows, if it has counted. Null is unknown. A list, because bids are most of the bytes that placing costs.
 */
export const Bid = Schema.Tuple([NodeName, Score, Index, Reading, Index, Reading, Schema.optionalKey(LoadTerm)]);
export type Bid = typeof Bid.Type;

/** Why so many nodes are not among the bids. `shortBy`: of the node that came closest. `detail`: one node's or the leader's words. */
export const Tally = Schema.Struct({
  reason: Schema.String,
  nodes: Index,
  shortBy: Schema.optionalKey(Schema.Number),
  detail: Schema.optionalKey(Schema.String),
});
export type Tally = typeof Tally.Type;

const auction = { n: Index, formula: Index, revision: Index, resources: Resources, asked: Index, others: Schema.Array(Tally) };

export const wonFields = {
  ...auction,
  placement: Schema.String,
  bids: Schema.Array(Bid),
  /** How busy the nodes were that could run the workload. With version 2 of the formula. */
  busy: Schema.optionalKey(Schema.Struct({ least: Index, mean: Index, most: Index })),
};

/** `bids` are the ten best, in rank. The first has won, and its placement is in the same entry. */
export const AuctionWon = defineEvent({ type: "AuctionWon", fields: wonFields });
/** Nobody could take an instance. It is not written again while the reasons stay the same. */
export const AuctionFailed = defineEvent({ type: "AuctionFailed", fields: auction });
/** The workload waits no longer. */
export const AuctionClosed = defineEvent({ type: "AuctionClosed", fields: {} });

export const auctionEvents = [AuctionWon, AuctionFailed, AuctionClosed];
export type AuctionEvent = EventOf<(typeof auctionEvents)[number]>;

export const auctionId = (index: number, n: number): string => `${index}-${n}`;
