/** Which instances a plan examines: the movable ones of the fullest nodes, as many as its limits allow. */
import { isBidAnswer } from "../../workloads/bid/answer.ts";
import { noReservation, plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { computeScore } from "../../workloads/bid/score.ts";
import type { World } from "../../kernel/world.ts";
import { isMovable } from "../../workloads/placement/decide.ts";
import { placements, type Placement } from "../../workloads/placement/state.ts";
import { poolRules } from "../../workloads/pool/state.ts";
import type { Bidder } from "../auction/bidders.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { isReady, type Workload } from "../../workloads/placement/instances.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { listLeftBehind } from "../mobility/left-behind.ts";
import { holdsUpDrain, localVolumesOf, migrationNeeds, migrationOf, whyImmovable } from "../mobility/migratable.ts";
import { needsIn } from "../../workloads/secret/needs.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { listBackupNeeds } from "../../workloads/placement/backup-needs.ts";
import { hasSharedNetwork } from "../../workloads/spec/shared-network.ts";

/** Answers to the question `bid`, by node. */
export type Answers = Readonly<Record<string, unknown>>;

export interface Movable {
  readonly placement: Placement;
  readonly workload: Workload;
  readonly needs: readonly string[];
  /** It migrates live, and takes its volumes along. */
  readonly isLive: boolean;
}

export interface Shortlist {
  readonly instances: readonly Movable[];
  readonly complete: boolean;
}

/** The work of one plan. `pairs` counts instances times nodes; `rows` counts the placements that are read. */
const limits = { instances: 500, pairs: 250_000, needs: 64, rows: 20_000 };
/** Load from outside of Aether comes and goes, so an instance that was moved is not moved again for this long. */
export const restMs = 600_000;

export function shortlist(world: World, answers: Answers, now: number, liveOnly: boolean): Shortlist {
  const nodes = fullestFirst(world, answers);
  const instancesMax = Math.min(limits.instances, limits.pairs / nodes.length);
  const instances = new Array<Movable>();
  const settled = new Map<string, ReadonlySet<string>>();
  let announced = new Set<string>();
  let rows = 0;
  let complete = true;
  for (const node of nodes) {
    for (const placement of world.by(placements, "node", node)) {
      if (instances.length >= instancesMax || ++rows > limits.rows) return { instances, complete: false };
      const workload = world.get(workloads, placement.row.workload);
      if (workload === undefined || migrationOf(world, placement.id) !== undefined) continue;
      // A better balance is not worth the undo of a restore.
      if (listLeftBehind(world, localVolumesOf(world, placement.row)).length > 0) continue;
      const { onDrain } = workload.row.spec;
      const isLive = onDrain !== "stop" && whyImmovable(world, placement) === null;
      const mayStop = !liveOnly && !holdsUpDrain(world, workload, placement.row);
      if (!isLive && !(mayStop && isMovable(world, placement.row))) continue;
      if (!settled.has(workload.id)) {
        rows += world.countBy(placements, "workload", workload.id);
        settled.set(workload.id, settledSlots(world, workload, now));
      }
      if (settled.get(workload.id)?.has(placement.row.slot) !== true) continue;
      const ofInstance = isLive ? migrationNeeds(world, workload, placement) : needsIn(world, workload.row.spec, workload.id);
      const needs = [...ofInstance, ...listBackupNeeds(world, workload.row.spec)];
      const all = new Set([...announced, ...needs]);
      if (all.size > limits.needs) complete = false;
      else {
        announced = all;
        instances.push({ placement, workload, needs, isLive });
      }
    }
  }
  return { instances, complete };
}

/** What the node would bid for a reservation that it holds: 0 when it is too full or too hot, null when it cannot tell. */
export function ownBid(
  world: World,
  { offer, account, profile, pool }: Pick<Bidder, "offer" | "account" | "profile" | "pool">,
  held: Reservation = noReservation,
): number | null {
  const score = computeScore(
    held,
    { offer, reserved: plus(account.reserved, held, -1), limits: profile.limits },
    poolRules(world, pool),
  );
  if (typeof score === "number") return score;
  return score.reason.endsWith("-unknown") ? null : 0;
}

function fullestFirst(world: World, answers: Answers): readonly string[] {
  const nodes = Object.entries(answers).flatMap(([name, answer]) => {
    const node = findCandidate(world, name);
    if (node === undefined || !isBidAnswer(answer)) return [];
    const bid = ownBid(world, { ...node, offer: answer.offer, account: sumAccount(world, "node", name) });
    return bid === null ? [] : { name, bid };
  });
  return nodes.toSorted((a, b) => a.bid - b.bid || (a.name < b.name ? -1 : 1)).map(({ name }) => name);
}

/** The slots whose instances may move. There are none while the workload starts, updates, moves or lacks an instance. */
function settledSlots(world: World, { id, row: { run, spec } }: Workload, now: number): ReadonlySet<string> {
  // Services that share a network move only together, and with a gap.
  if (hasSharedNetwork(spec.template)) return new Set();
  const all = world.by(placements, "workload", id);
  const live = all.filter(({ row }) => row.ended === null);
  const isSteady =
    live.length === spec.replicas && live.every((each) => isReady(world, each) && each.row.run === run && !each.row.moving);
  const slots = new Set(isSteady ? live.map(({ row }) => row.slot) : []);
  for (const { row } of all)
    if (now < (row.moving ? row.since : (row.migrationFault?.at ?? -Infinity)) + restMs) slots.delete(row.slot);
  return slots;
}
