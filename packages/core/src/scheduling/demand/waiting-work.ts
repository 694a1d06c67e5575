/** The work that waits, and that another machine could take. */
import { generations } from "../../cluster/generation/state.ts";
import { byText } from "../../kernel/sort-steps.ts";
import type { World } from "../../kernel/world.ts";
import { listGrowingVolumes, volumeDemand } from "../../storage/claim/volume-claims.ts";
import { roomOfGroup } from "../../storage/claim/volume-group.ts";
import { auctions, knownReasons } from "../../workloads/auction/state.ts";
import { plus } from "../../workloads/bid/protocol.ts";
import { reservationIn } from "../../workloads/capacity/ledger.ts";
import { countUnlisted, type Workload } from "../../workloads/placement/instances.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { planWorkload, type Plan } from "../plan/plan.ts";
import { describeInstance, type Work } from "./packing.ts";
import { listWaitingDisks, type WaitingDisks } from "../disks/waiting-disks.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { memberRolesIn } from "../../config/member-roles.ts";
import type { Reason } from "../../workloads/auction/reasons.ts";

/** One such reason shows that a node would take the instance if it had room. */
const lackOfRoom = new Set(["cpu", "memory", "disk", "disk-full", "full", "cloud-disk", "spread"]);
/** If these are all reasons, no node was asked. */
const lackOfNodes = new Set(["pool", "class", "labels", "duty", "contact", "agents", "avoided", "spot"]);
/** Of one workload. The rest is counted when these have been placed. */
const instancesMax = 2_000;

/** No auction is held before the first agent has joined. Members that have agents bring it by themselves. */
const needsFirstAgent = (world: World): boolean =>
  world.count(generations) === 0 && !memberRolesIn(theCluster(world)?.row.configuration).agents;

/** Whether another node could end a wait that has these reasons. */
export const asksForNode = (reasons: readonly Reason[]): boolean =>
  reasons.some(({ reason }) => lackOfRoom.has(reason)) || reasons.every(({ reason }) => lackOfNodes.has(reason));

export function listWaitingWork(world: World, now: number): readonly Work[] {
  const rows = needsFirstAgent(world) ? [...world.all(workloads)] : [...world.all(auctions)];
  const waiting = rows.toSorted((a, b) => byText(a.id, b.id)).flatMap(({ id }) => world.get(workloads, id) ?? []);
  const instances = waiting.flatMap((each) => listWaitingInstances(world, each, planWorkload(world, each, now)));
  // Each member of a group stands for all of it.
  const groups = new Map(instances.flatMap((work) => (work.isGroup === true ? [[work.name, work] as const] : [])));
  return [
    ...listWaitingDisks(world).map(describeDisks),
    ...groups.values(),
    ...instances.filter(({ isGroup }) => isGroup !== true),
  ];
}

export function describeDisks({ disks, zone, diskKind, reservation, constraints }: WaitingDisks): Work {
  return {
    name: disks[0] ?? "",
    reservation,
    constraints: [constraints],
    ports: [],
    storages: [{ driver: "cloud" }],
    disks: disks.length,
    bound: { zone, diskKind },
  };
}

export function listWaitingInstances(
  world: World,
  workload: Workload,
  plan: Plan,
): readonly (Work & { readonly isGroup?: true })[] {
  const { spec } = workload.row;
  // An instance that is bound to its node gains nothing by another.
  const vacancies = plan.vacancies.filter(({ node }) => node === undefined);
  const listed = countListed(world, workload, plan, vacancies.length);
  if (listed === 0) return [];
  const { slot = "0", group } = vacancies.at(-1) ?? {};
  const claimant = { workload: workload.id, slot, spec };
  const reservation = plus(reservationIn(world, spec.template), volumeDemand(world, claimant, "node"));
  const storages = listGrowingVolumes(world, claimant).map(({ storage }) => storage);
  const instance = describeInstance(world, workload, reservation, new Set(vacancies.map((each) => each.slot)));
  const work = { ...instance, storages, disks: Number(storages.some(({ driver }) => isOnCloudDisk(driver))) };
  if (group === undefined)
    return Array.from({ length: Math.min(instancesMax, listed + countUnlisted(spec, plan.instances)) }, () => work);
  const name = group.members.map(({ id }) => id).toSorted()[0] ?? workload.id;
  const constraints = group.members.map((member) => member.spec.constraints);
  return [{ ...work, name, constraints, reservation: roomOfGroup(world, group), isGroup: true }];
}

function countListed(world: World, { id }: Workload, { obstacles }: Plan, vacancyCount: number): number {
  if (needsFirstAgent(world)) return obstacles.filter(({ reason }) => reason === "agents").length;
  const failed = world.get(auctions, id)?.row;
  if (failed === undefined || failed.reasons.some(({ reason }) => reason === "preemption")) return 0;
  return asksForNode(knownReasons(failed)) ? vacancyCount : 0;
}
