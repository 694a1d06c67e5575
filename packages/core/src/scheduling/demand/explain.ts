/** What a pool that follows demand does about a workload's waiting instances, as one more reason of their wait. */
import { cloudInstances } from "../../cluster/cloud-instance/state.ts";
import type { World } from "../../kernel/world.ts";
import { machineStarting, type Reason } from "../../workloads/auction/reasons.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { planWorkload, type Plan } from "../plan/plan.ts";
import { countLostMachines, listScaledPools, type ScaledPool } from "./scaled-pool.ts";
import { packDemand, type Supply } from "./supply.ts";
import { asksForNode, describeDisks, listWaitingInstances } from "./waiting-work.ts";
import { listWaitingDisks } from "../disks/waiting-disks.ts";
import { findDisk } from "../../storage/cloud-disk/users.ts";
import { volumesOfWorkload } from "../../workloads/placement/volume-users.ts";
import { reservationIn } from "../../workloads/capacity/ledger.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";

/** The workload is packed alone, so two that compete for a pool's last machine may both name it. */
export function explainSupply(readersWorld: World, workload: Workload, now: number, plan?: Plan): readonly Reason[] {
  const world = readersWorld.confinement?.whole ?? readersWorld;
  const pools = listScaledPools(world);
  if (pools.length === 0) return [];
  const ownDisks = volumesOfWorkload(world, workload.id).flatMap(({ row }) => findDisk(world, row)?.id ?? []);
  const waitingDisks = listWaitingDisks(world).filter(({ disks }) => disks.some((disk) => ownDisks.includes(disk)));
  const demand = [
    ...waitingDisks.map(describeDisks),
    ...listWaitingInstances(world, workload, plan ?? planWorkload(world, workload, now)),
  ];
  const supplies = pools.map((pool) => ({ pool, ...packDemand(world, pool, demand, now) }));
  if (demand.length > 0 && supplies.every(({ machines, isAtMax }) => machines.length === 0 && !isAtMax))
    return [
      { reason: "no-machine-fits", detail: "no pool with max has a size, zone and labels that fit, so no machine is ordered" },
    ];
  return supplies.flatMap(({ pool, machines, isAtMax }) => [
    ...machines.flatMap((machine) => explainMachine(world, pool, machine) ?? []),
    ...(isAtMax ? [{ reason: "pool-max", detail: describeMax(world, pool) }] : []),
  ]);
}

/** For a plan: whether a pool would add a machine for an instance that no node takes for these reasons. */
export function foreseeSupply(
  world: World,
  { constraints, template }: WorkloadSpec,
  reasons: readonly Reason[],
): readonly string[] {
  const work = { name: "", reservation: reservationIn(world, template), constraints: [constraints], ports: [], disks: 0 };
  const pool = listScaledPools(world).find((each) => packDemand(world, each, [work], Infinity).machines.length > 0);
  return pool !== undefined && asksForNode(reasons) ? [`pool ${pool.name} would add machines, up to its max of ${pool.max}`] : [];
}

function describeMax(world: World, { name, max }: ScaledPool): string {
  const lost = countLostMachines(world, name);
  if (lost > max) return `pool ${name} has ${lost} lost agents whose machines are still billed; see: aether health`;
  return `pool ${name} has its max of ${max}; raise that in [[pools]], then: aether cluster apply FILE`;
}

function explainMachine(world: World, pool: ScaledPool, { name, state }: Supply["machines"][number]): Reason | undefined {
  if (state === "idle") return undefined;
  if (state === "new") return { reason: machineStarting, detail: `pool ${pool.name} orders a machine` };
  const machine = world.get(cloudInstances, name)?.row;
  if (state !== "refused" || machine === undefined)
    return { reason: machineStarting, detail: `${name} is starting in pool ${pool.name}` };
  const retry = `to try again now: aether node retry ${name}`;
  const { fault, tried } = machine;
  if (fault?.tag === "Quota")
    return { reason: "vendor-limit", detail: `the vendor's quota allows no machine for ${name} (${fault.code}); ${retry}` };
  if (machine.held)
    return {
      reason: "machine-failed",
      detail: `${name} got no machine (${fault?.code ?? "none has joined"}); see aether cluster status; ${retry}`,
    };
  const places = tried.map(({ size, zone }) => `${size} in ${zone}`).join(", ");
  return {
    reason: "sold-out",
    detail: `the vendor has no ${places}; add other_instance_types to pool ${pool.name}, or ${retry}`,
  };
}
