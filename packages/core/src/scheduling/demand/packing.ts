/** Estimates on which nodes and machines work would fit, by the auction's formula. */
import type { MachineSize } from "../../cluster/machine-size/events.ts";
import type { Profile } from "../../kernel/labels.ts";
import type { World } from "../../kernel/world.ts";
import { plus, type Offer, type Reservation } from "../../workloads/bid/protocol.ts";
import { computeScore } from "../../workloads/bid/score.ts";
import { matchesProfile } from "../../workloads/placement/eligibility.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { poolOf, poolRules } from "../../workloads/pool/state.ts";
import { fixedPortKeys } from "../../workloads/spec/fixed-ports.ts";
import type { Constraints } from "../../workloads/spec/spec.ts";
import { domainOf, Spread } from "../auction/spread.ts";
import { barOfSpot, type Storages } from "../../workloads/placement/spot.ts";

/** What needs room on one node: an instance, or cloud disks with the instances that use them. */
export interface Work {
  /** The workload, or the first of the disks. */
  readonly name: string;
  readonly reservation: Reservation;
  readonly constraints: readonly Constraints[];
  readonly ports: readonly string[];
  /** Its strict spread, and where the other instances are. */
  readonly spread?: { readonly by: string; readonly siblings: Spread };
  /** Of the volumes that it brings. */
  readonly storages?: Storages;
  /** How many cloud disks it attaches. Those that exist are bound to a zone and a kind. */
  readonly disks: number;
  readonly bound?: { readonly zone: string; readonly diskKind: string | undefined };
}

/** A machine of one size in one zone. A node that was joined by hand has neither. */
export interface Place {
  readonly zone: string;
  readonly size: string;
  readonly facts: MachineSize | undefined;
  readonly offer: Offer;
  readonly profile: Profile;
  readonly spotVendor?: string;
}

/** A node, or a machine that may come to be in any of its places. Its room is that of the first. */
export interface Target {
  readonly name: string;
  readonly places: readonly Place[];
  readonly reserved: Reservation;
  readonly disks: number;
  /** What the estimate has put here. `reserved` and `disks` include it. */
  readonly work: readonly Work[];
}

/** One instance, without its volumes. The instances in the slots `leaving` are no siblings. */
export function describeInstance(world: World, workload: Workload, reservation: Reservation, leaving: ReadonlySet<string>): Work {
  const { constraints, spread, template } = workload.row.spec;
  const work = { name: workload.id, reservation, constraints: [constraints], ports: fixedPortKeys(template.ports), disks: 0 };
  if (spread?.strict !== true) return work;
  const staying = world.by(placements, "workload", workload.id).filter(({ row }) => isActive(row) && !leaving.has(row.slot));
  return { ...work, spread: { by: spread.by, siblings: new Spread(world, spread.by, staying) } };
}

/** The target with the work on it, and its score. Undefined if the work does not fit. `all` are the targets of the estimate. */
export function tryAdding(world: World, target: Target, work: Work, all: readonly Target[]) {
  const [preferred] = target.places;
  if (preferred === undefined) return undefined;
  const score = scoreRoom(world, target, preferred, work);
  if (score === undefined) return undefined;
  const places = target.places.filter((place) => admits(world, target, place, work, all));
  const [first] = places;
  if (first?.size !== preferred.size) return undefined;
  // The next sibling must know which domain this one takes.
  const isPinned = work.spread !== undefined && work.spread.by !== "node";
  const filled: Target = {
    name: target.name,
    places: isPinned ? places.filter(({ zone }) => zone === first.zone) : places,
    reserved: plus(target.reserved, work.reservation),
    disks: target.disks + work.disks,
    work: [...target.work, work],
  };
  return { filled, score };
}

function scoreRoom(world: World, target: Target, { offer, profile, facts }: Place, work: Work): number | undefined {
  if (work.disks > 0 && target.disks + work.disks > (facts?.disksMax ?? 0)) return undefined;
  if (work.ports.some((port) => target.work.some(({ ports }) => ports.includes(port)))) return undefined;
  const state = { offer, reserved: target.reserved, limits: profile.limits };
  const score = computeScore(work.reservation, state, poolRules(world, poolOf(world, profile)));
  return typeof score === "number" ? score : undefined;
}

/** Whether the work may run in this place, whatever room that has. */
function admits(world: World, { name }: Target, place: Place, work: Work, all: readonly Target[]): boolean {
  const { zone, facts, profile } = place;
  const { bound, constraints, spread, storages = [] } = work;
  if (barOfSpot(place.spotVendor, constraints[0], storages) !== null) return false;
  if (bound !== undefined && bound.zone !== zone) return false;
  if (bound?.diskKind !== undefined && bound.diskKind !== facts?.diskKind) return false;
  if (!constraints.every((wanted) => matchesProfile(world, name, profile, wanted))) return false;
  if (spread === undefined) return true;
  const domain = domainOf({ name, profile }, spread.by);
  const hasSibling = (other: Target): boolean =>
    other.work.some((each) => each.name === work.name) &&
    other.places.some((each) => domainOf({ name: other.name, profile: each.profile }, spread.by) === domain);
  return spread.siblings.countAt({ name, profile }) === 0 && !all.some(hasSibling);
}

/** Large work is packed first, so that small work fills the gaps. */
export const largestFirst = (a: Work, b: Work): number =>
  b.reservation.memoryBytes - a.reservation.memoryBytes || b.reservation.cpuMillis - a.reservation.cpuMillis;
