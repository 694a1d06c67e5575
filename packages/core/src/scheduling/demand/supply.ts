/** Packs waiting work onto the machines that a pool is getting anyway, and onto as few new ones as it takes. It reads only rows. */
import { agentLifecycle, type AgentRow } from "../../cluster/agent/state.ts";
import { cloudInstances, waits } from "../../cluster/cloud-instance/state.ts";
import { mayLive } from "../../cluster/cloud-instance/transitions.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { addedAgents, isLeavingAsSpare } from "../../maintenance/node-scaling/state.ts";
import { cloudDisks } from "../../storage/cloud-disk/state.ts";
import { noReservation, plus } from "../../workloads/bid/protocol.ts";
import { reservationIn, sumAccount } from "../../workloads/capacity/ledger.ts";
import { matchesProfile } from "../../workloads/placement/eligibility.ts";
import { hasOnlyDaemons } from "../../workloads/placement/instances.ts";
import { wantsInstances, workloads } from "../../workloads/workload/state.ts";
import { largestFirst, tryAdding, type Place, type Target, type Work } from "./packing.ts";
import { countOrderable, listLiveAgents, listPlaces, type ScaledPool } from "./scaled-pool.ts";
import { withMachineLabels } from "../../cluster/agent/machine-labels.ts";

/**
 * Why a failed auction does not prove that an agent has no room, in the order in which work is packed.
 * `idle`: if an empty machine does not take work that fits its size, then another machine would not either.
 */
const states = ["joined", "idle", "leaving", "starting", "refused", "new"] as const;
type State = (typeof states)[number];

export interface Supply {
  /** Those that have got work. */
  readonly machines: readonly (Target & { readonly state: State })[];
  /** Some work would fit a new machine, but the pool has its maximum. */
  readonly isAtMax: boolean;
}

/** So long after its join a node may still be trying its features out, and bid for nothing. */
export const warmUpMs = 120_000;

export function packDemand(world: World, pool: ScaledPool, demand: readonly Work[], now: number): Supply {
  if (demand.length === 0) return { machines: [], isAtMax: false };
  const machines = listLiveAgents(world, pool.name).flatMap((agent) => {
    const state = findState(world, agent, now);
    return state === undefined ? [] : { ...describeAgent(world, pool, agent), state };
  });
  machines.sort((a, b) => states.indexOf(a.state) - states.indexOf(b.state));
  let countLeft = countOrderable(world, pool);
  let isAtMax = false;

  const addToExisting = (work: Work): boolean => {
    for (const [at, machine] of machines.entries()) {
      const added = tryAdding(world, machine, work, machines);
      if (added === undefined) continue;
      // Work that can run elsewhere must not wait for a zone or a size that is sold out.
      if (machine.state === "refused" && hasFurtherPlaces(planMachine(world, pool, work, machines), machine)) continue;
      machines[at] = { ...added.filled, state: machine.state };
      return true;
    }
    return false;
  };
  const unplaced = new Set<Work>();
  // Disks come first: their data can be nowhere else.
  for (const work of demand.toSorted(
    (a, b) => Number(b.bound !== undefined) - Number(a.bound !== undefined) || largestFirst(a, b),
  )) {
    if (unplaced.has(work) || addToExisting(work)) continue;
    const machine = planMachine(world, pool, work, machines);
    if (machine !== undefined && countLeft > 0) {
      machines.push({ ...machine, state: "new" });
      countLeft -= 1;
      continue;
    }
    isAtMax ||= machine !== undefined;
    unplaced.add(work);
  }
  return { machines: machines.filter(({ work }) => work.length > 0), isAtMax };
}

function findState(world: World, { id, row }: Stored<AgentRow>, now: number): State | undefined {
  if (agentLifecycle(row) === "expected" && waits(world.get(cloudInstances, id)?.row)) return "refused";
  if (row.duty === "joining") return "starting";
  if (isLeavingAsSpare(row)) return "leaving";
  if (row.duty !== "on-duty") return undefined;
  if (now < row.since.at + warmUpMs) return "joined";
  return hasOnlyDaemons(world, id) ? "idle" : undefined;
}

function describeAgent(world: World, pool: ScaledPool, { id, row }: Stored<AgentRow>): Target {
  const machine = world.get(cloudInstances, id)?.row;
  const order = world.get(addedAgents, id)?.row;
  const exists = machine !== undefined && mayLive(machine.state);
  const places = exists
    ? listPlaces(world, pool, [machine.zone], [machine.size])
    : listPlaces(world, pool, order?.zones, order?.sizes);
  if (row.duty === "joining") return describeEmpty(world, id, places);
  return {
    name: id,
    places: places.map((place) => ({ ...place, profile: withMachineLabels(world, id, row.profile) })),
    reserved: sumAccount(world, "node", id).reserved,
    disks: world.countBy(cloudDisks, "node", id),
    work: [],
  };
}

/** Every new node gets the daemons that match it. */
function describeEmpty(world: World, name: string, places: readonly Place[]): Target {
  const daemons = world
    .by(workloads, "type", "daemon")
    .filter(
      ({ row }) =>
        wantsInstances(row) && places.some(({ profile }) => matchesProfile(world, name, profile, row.spec.constraints)),
    );
  const reserved = daemons.reduce((sum, { row }) => plus(sum, reservationIn(world, row.spec.template)), noReservation);
  return { name, places, reserved, disks: 0, work: [] };
}

/** A new machine with this work, in the places where the work can run. Undefined if the pool has none. */
function planMachine(world: World, pool: ScaledPool, work: Work, others: readonly Target[]): Target | undefined {
  const zones = work.bound === undefined || pool.hasOwnZones ? undefined : [work.bound.zone];
  const empty = describeEmpty(world, `new machine ${others.length}`, listPlaces(world, pool, zones));
  const places = empty.places.filter((place) => tryAdding(world, { ...empty, places: [place] }, work, others) !== undefined);
  return tryAdding(world, { ...empty, places }, work, others)?.filled;
}

const hasFurtherPlaces = (machine: Target | undefined, than: Target): boolean =>
  machine?.places.some(({ zone, size }) => !than.places.some((place) => place.zone === zone && place.size === size)) === true;
