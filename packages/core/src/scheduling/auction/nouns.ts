/** The noun `auction`. Its rules are the scheduler, which itself uses the rows, ranks and reasons of `workloads/auction`. */
import { auctionEvents } from "../../workloads/auction/events.ts";
import { auctions, evolveAuction } from "../../workloads/auction/state.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { auctionRules } from "./auction-rules.ts";

export const auction = defineNoun({ ...auctions, events: auctionEvents, commands: auctionRules, evolve: evolveAuction });
