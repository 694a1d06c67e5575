/** Simulates the auctions that moves would cause, and keeps those that gain enough (docs/guides/workloads/pools-and-tenants.md). */
import type { Bid } from "../../workloads/auction/events.ts";
import { bidOrder } from "../../workloads/auction/rank.ts";
import { plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { computeScore } from "../../workloads/bid/score.ts";
import type { World } from "../../kernel/world.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import { poolRules } from "../../workloads/pool/state.ts";
import { Bidders, buildBid, type Bidder } from "../auction/bidders.ts";
import { Ledger } from "../../workloads/capacity/ledger.ts";
import { volumeRoomOf, whyNotTarget } from "../mobility/migratable.ts";
import { mayOverlap } from "../plan/overlap.ts";
import { Spread, spreadKeyOf } from "../auction/spread.ts";
import type { Move } from "./routes.ts";
import { ownBid, type Answers, type Movable } from "./shortlist.ts";
import { listBackupNeeds } from "../../workloads/placement/backup-needs.ts";
import { findBusyRange } from "../../workloads/bid/load.ts";

/**
 * Examines each instance once, always one of the node that is fullest by then, and yields its move or null. The caller may pause or stop
 * between them. `answers` must cover the instances' needs. A move's gain is the winner's bid minus the bid of the instance's own node.
 * The way back gains at most the opposite, so no later plan undoes a move by itself. For that, load lowers only the winner's bid: an instance
 * takes its load along, and would otherwise flee from it for ever.
 */
export function* proposeMoves(
  world: World,
  instances: readonly Movable[],
  answers: Answers,
  gainMin: number,
  spreadsAll: boolean,
): Generator<Move | null> {
  const simulation = new Simulation(world, answers, spreadsAll);
  let left = instances.flatMap((instance) => {
    const source = simulation.bidders.admit(instance.placement.row.node, instance.workload.row.spec.constraints, []);
    return "reason" in source ? [] : { instance, source };
  });
  while (left.length > 0) {
    // The fuller a node is, the lower it bids.
    const bids = left.map(({ source }) => ownBid(world, source) ?? Infinity);
    const next = left[bids.indexOf(Math.min(...bids))];
    left = left.filter((each) => each !== next);
    if (next !== undefined) yield simulation.tryMove(next.instance, next.source, gainMin);
  }
}

class Simulation {
  readonly bidders: Bidders;
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #nodes: readonly string[];
  readonly #spreads = new Map<string, Spread>();
  readonly #spreadsAll: boolean;

  constructor(world: World, answers: Answers, spreadsAll: boolean) {
    this.#spreadsAll = spreadsAll;
    this.#world = world;
    this.#ledger = new Ledger(world);
    this.#nodes = Object.keys(answers);
    this.bidders = new Bidders(world, this.#ledger, answers);
  }

  tryMove(instance: Movable, source: Bidder, gainMin: number): Move | null {
    const { node, ports = [] } = instance.placement.row;
    const reservation = this.#loadOf(instance);
    const spread = this.#spreadOf(instance);
    // The instance must not count as its own sibling. It is counted again below, where it ends up.
    spread.add(node, -1);
    const move = this.#moveOf(instance, source, spread);
    const isWorthIt = move !== null && (move.reason === "spread" || move.gain >= gainMin);
    spread.add(isWorthIt ? move.to : node);
    if (!isWorthIt) return null;
    this.#ledger.charge("node", node, reservation, -1);
    this.#ledger.charge("node", move.to, reservation);
    for (const port of ports) this.#ledger.takePort(move.to, port);
    return move;
  }

  /** The move to the best other node. Null if there is none, or if more of the workload's instances (siblings) are there than here. */
  #moveOf(instance: Movable, source: Bidder, spread: Spread): Move | null {
    const { id } = instance.placement;
    const { workload, slot } = instance.placement.row;
    const reservation = this.#loadOf(instance);
    const bid = ownBid(this.#world, source, reservation);
    const winner = this.#winner(instance, spread);
    if (bid === null || winner === undefined) return null;
    const [to, score, siblings] = winner;
    if (siblings > spread.countAt(source)) return null;
    // The default spread is a reason only on request. Otherwise a pool that rebalances itself would move instances after an upgrade.
    const spreadCounts = this.#spreadsAll || instance.workload.row.spec.spread !== undefined;
    return {
      placement: id,
      workload,
      instance: `${workload}.${slot}`,
      from: source.name,
      to,
      bid,
      gain: score - bid,
      reason: spreadCounts && siblings < spread.countAt(source) ? "spread" : "room",
      interrupts: !instance.isLive && !mayOverlap(this.#world, instance.placement),
      ...(instance.isLive && { live: true }),
    };
  }

  #loadOf({ placement: { row }, isLive }: Movable): Reservation {
    return isLive ? plus(row.reservation, volumeRoomOf(this.#world, row)) : row.reservation;
  }

  #winner(instance: Movable, spread: Spread): Bid | undefined {
    const { placement, workload, needs, isLive } = instance;
    const { node, ports = [] } = placement.row;
    const { spec } = workload.row;
    const reservation = this.#loadOf(instance);
    const rules = poolRules(this.#world, spec.constraints.pool);
    const order = bidOrder(workload.id);
    let best: Bid | undefined;
    const ofBackups = listBackupNeeds(this.#world, spec);
    const canBackUp = this.#nodes.some((name) => this.bidders.mayBackUp(name, ofBackups));
    const demanded = canBackUp ? needs : needs.filter((need) => !ofBackups.includes(need));
    const admitted = this.#nodes.map((name) => this.bidders.admit(name, spec.constraints, demanded));
    const rivals = admitted.filter((each): each is Bidder => !("reason" in each));
    const busy = findBusyRange(rivals);
    for (const bidder of rivals) {
      const { name } = bidder;
      if (name === node || ports.some((port) => this.#ledger.isPortTaken(name, port))) continue;
      if (isLive && whyNotTarget(this.#world, workload, placement, name) !== null) continue;
      const siblings = spread.countAt(bidder);
      const score = computeScore(
        reservation,
        { offer: bidder.offer, reserved: bidder.account.reserved, limits: bidder.profile.limits },
        rules,
      );
      if (typeof score !== "number" || (siblings > 0 && spec.spread?.strict === true)) continue;
      const bid = buildBid(bidder, score, siblings, busy);
      if (best === undefined || order(bid, best) < 0) best = bid;
    }
    return best;
  }

  #spreadOf({ workload: { id, row } }: Movable): Spread {
    const spread =
      this.#spreads.get(id) ??
      new Spread(
        this.#world,
        spreadKeyOf(row.spec),
        this.#world.by(placements, "workload", id).filter((each) => isActive(each.row)),
      );
    this.#spreads.set(id, spread);
    return spread;
  }
}
