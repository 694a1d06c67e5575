/** A batch of auctions while it is being decided. Its events become one entry of the log. */
import type { DecideAuctions, Selection } from "../../workloads/auction/commands.ts";
import { Tallies } from "../../workloads/auction/reasons.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { PlacementStopOrdered } from "../../workloads/placement/events.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { jsonBytes } from "../../workloads/spec/rules.ts";
import type { Constraints } from "../../workloads/spec/spec.ts";
import { Bidders, type Bidder, type Field } from "./bidders.ts";
import { KeptBids } from "./kept-bids.ts";
import type { Reservation } from "../../workloads/bid/protocol.ts";
import { Ledger } from "../../workloads/capacity/ledger.ts";
import { NicAllocator } from "../../workloads/network/allocate.ts";
import { findBusyRange } from "../../workloads/bid/load.ts";
import { DiskAllocator } from "../../storage/cloud-disk/allocate.ts";

export const batchBytesMax = 512 * 1024;
/** More than one auction can add. Events are counted as JSON, which is no smaller than their encoding in the log. */
const headroomBytes = 32 * 1024;
/**
 * How many bids one batch compares. The leader sends no heartbeat meanwhile. A batch goes beyond `usual` only until each bidder could have
 * one instance: with fewer, nodes would bid in vain, and with more, instances would crowd on the nodes that were asked.
 */
const effortLimits = { usual: 50_000, most: 256 * 256 };

export class Batch {
  readonly world: World;
  readonly bits: string;
  readonly now: number;
  readonly ledger: Ledger;
  readonly nics: NicAllocator;
  readonly disks: DiskAllocator;
  readonly bidders: Bidders;
  readonly announced: ReadonlySet<string>;
  readonly events: DomainEvent[] = [];
  readonly stopped = new Set<string>();
  /** The volumes that its placements write to, or whose growth its successors begin to hold. `world` does not show that yet. */
  readonly claimed = new Set<string>();
  nextAuctionNumber = 0;
  effort = 0;
  #effortMax = effortLimits.usual;
  #bytes = 0;
  readonly #fields = new Map<string, readonly [Selection, Field]>();
  readonly #keptBids = new Map<Field, { readonly demand: string; readonly bids: KeptBids }>();

  constructor(
    world: World,
    { answers, needs, unsure = false }: Pick<typeof DecideAuctions.Type, "answers" | "needs" | "unsure">,
    bits: string,
    now = 0,
  ) {
    this.world = world;
    this.bits = bits;
    this.now = now;
    this.ledger = new Ledger(world);
    this.nics = new NicAllocator(world, bits, now, unsure);
    this.disks = new DiskAllocator(world, bits);
    this.bidders = new Bidders(world, this.ledger, answers);
    this.announced = new Set(needs);
  }

  get isFull(): boolean {
    return this.#bytes > batchBytesMax - headroomBytes || this.effort > this.#effortMax;
  }

  /** Workloads with the same constraints and needs, given as `likeness`, share one check of their bidders. */
  sharedField(selection: Selection, likeness: string, make: () => Field): Field {
    let known = this.#fields.get(likeness);
    if (known?.[0] !== selection) this.#fields.set(likeness, (known = [selection, make()]));
    return known[1];
  }

  /** Auctions that follow each other in one field share their bids while they ask for the same. */
  keptBids(field: Field, reservation: Reservation): KeptBids {
    const demand = JSON.stringify(reservation);
    const known = this.#keptBids.get(field);
    if (known?.demand === demand) return known.bids;
    const bids = new KeptBids();
    this.#keptBids.set(field, { demand, bids });
    return bids;
  }

  /** Admits the nodes that have answered in time, are on duty and in contact, match the constraints, and meet the needs. */
  buildField({ nodes, others }: Selection, constraints: Constraints, needs: readonly string[]): Field {
    const bidders = new Array<Bidder>();
    const tallies = new Tallies(others);
    let awaitsTrial = false;
    // A bid says nothing about a need that its request did not name.
    const wasAnnounced = needs.every((need) => this.announced.has(need));
    for (const name of nodes) {
      const admitted = wasAnnounced ? this.bidders.admit(name, constraints, needs) : { reason: "not-asked" };
      if (!("reason" in admitted)) {
        bidders.push(admitted);
        continue;
      }
      tallies.add(admitted);
      if (admitted.reason === "late") awaitsTrial ||= !("reason" in this.bidders.admitUntried(name, constraints, needs));
    }
    this.effort += nodes.length;
    this.#effortMax = Math.max(this.#effortMax, Math.min(effortLimits.most, bidders.length ** 2));
    return { asked: nodes.length, bidders, others: tallies.list(), busy: findBusyRange(bidders), awaitsTrial };
  }

  add(event: DomainEvent): void {
    this.events.push(event);
    this.#bytes += jsonBytes(event);
  }

  /** Its tenant gets the quota back now; its node gets the room back with the receipt. */
  stop({ id, row }: Placement, why: Parameters<typeof PlacementStopOrdered.of>[1]): void {
    this.stopped.add(id);
    this.add(PlacementStopOrdered.of(id, why));
    if (row.tenant !== undefined) this.ledger.charge("tenant", row.tenant, row.reservation, -1);
  }
}
