/** Asks the parts of a node what it can offer, and answers an auction. */
import { bidVersion, type Announcement, type BidAnswer } from "@aether/core/internal/workloads/bid/protocol";
import { buildBidAnswer } from "@aether/core/internal/workloads/bid/score";
import type { View } from "../../ports.ts";
import { ownView } from "../../link/view.ts";
import type { StoragePools } from "../../storage/pools/storage-pools.ts";
import type { Meter } from "./meter.ts";
import type { Needs } from "./needs.ts";
import { reservedIn, summariseHardwareHealth } from "./offer.ts";
import type { Risks } from "./risks.ts";

interface Bidder {
  readonly node: string;
  readonly needs: Needs;
  readonly risks: Risks;
  readonly meter: Meter;
  readonly pools: StoragePools;
  readonly view: () => View;
  readonly sensors: () => Parameters<typeof summariseHardwareHealth>[0];
}

export async function answerAuction(bidder: Bidder, announcement: Announcement, withinMs: number): Promise<BidAnswer> {
  if (announcement.v !== bidVersion) throw new Error(`this agent bids by version ${bidVersion} of the formula`);
  const { node, view } = bidder;
  const needs = announcement.requests.flatMap((request) => request.needs);
  const [probed, pools] = await Promise.all([bidder.needs.lacks(needs, withinMs / 2), bidder.pools.offer(needs, withinMs / 2)]);
  const lacks = await bidder.risks.lacks(announcement.requests, probed);
  const offer = { ...bidder.meter.readOffer(), ...pools, ...summariseHardwareHealth(bidder.sensors()) };
  const limits = ownView(view(), node)?.limits ?? {};
  return buildBidAnswer(announcement, { offer, reserved: reservedIn(view(), node), limits }, lacks);
}
