/**
 * The rules that attach a standalone volume to a machine, and detach it (docs/internals/storage.md). An attachment is what is
 * wanted; place.ts, or the instance's next auction, gives the disk to a placement.
 *
 * Invariant: at most one live placement has the disk. It loses it by its node's answer to the order to unplug, or by its own end.
 */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { currentGeneration, isSettled, unsettledRefusal } from "../../cluster/generation/state.ts";
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { holderOfThing } from "../../maintenance/operation/state.ts";
import { specWithDisks, whyNoDisks } from "../../workloads/placement/disks.ts";
import { PlacementDiskOrdered } from "../../workloads/placement/events.ts";
import { pluggedDisksMax } from "../../workloads/placement/machine-record.ts";
import { isActive, placements, workloadOf, type Placement, instanceOf } from "../../workloads/placement/state.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { noWorkload, visibleWorkload, noVolume } from "../../workloads/tenant/tenant-visibility.ts";
import { userOfVolume } from "../failover/volume-failover.ts";
import { entryFor, isShared } from "../../workloads/spec/storage.ts";
import { isolationRefusal } from "../../workloads/tenant/policy.ts";
import { wantsInstances, workloads } from "../../workloads/workload/state.ts";
import { restoreOf } from "../job/state.ts";
import { nameOfWorkload, nameOfVolume } from "../../workloads/names/resolve.ts";
import { AttachVolume, DetachVolume } from "./commands.ts";
import { VolumeAttachOrdered, VolumeDetachOrdered } from "./events.ts";
import { lacksOrigin, unbound, volumes, volumesOf, writerOf, type Volume } from "./state.ts";

export const attachmentRules = [
  AttachVolume.decidedBy((world, { id, instance }, context) => {
    const volume = findVolume(world, id, context);
    const workload = visibleWorkload(world, context.actor, workloadOf(instance));
    if ("rejected" in volume) return volume;
    if (workload === undefined) return noWorkload(workloadOf(instance));
    if (volume.row.attachedTo === instance) return nothing;
    const refusal =
      isolationRefusal(world, context.actor, workload.row.spec.template) ??
      machineRefusal(world, volume, workload, instance) ??
      userRefusal(world, volume, workload, instance) ??
      nodeRefusal(world, volume, workload, instance) ??
      busyRefusal(world, id, instance);
    return refusal ?? { events: [VolumeAttachOrdered.of(id, { instance })] };
  }),
  DetachVolume.decidedBy((world, { id, instance, force }, context) => {
    const volume = findVolume(world, id, context);
    return "rejected" in volume ? volume : orderDetachment(world, volume, instance, force === true ? "force" : "ask");
  }),
];

export const activePlacementsOf = (world: World, instance: string): readonly Placement[] =>
  world.by(placements, "workload", workloadOf(instance)).filter(({ id, row }) => isActive(row) && instanceOf(id) === instance);

/** An operation counts on the machine's devices, and on the volume's place, staying as they are. */
export function busyRefusal(world: World, id: string, instance: string | undefined): Rejection | null {
  if (!isSettled(world)) return unsettledRefusal();
  for (const thing of [`volume/${id}`, `instance/${instance}`]) {
    const operation = holderOfThing(world, thing);
    if (operation !== undefined)
      return reject(
        "conflict",
        `operation ${operation} holds the ${thing.replace("/", " ")}`,
        `wait for it: aether operation show ${operation} --watch`,
      );
  }
  const restore = restoreOf(world, id);
  const name = nameOfVolume(world, id);
  return restore === undefined ? null : reject("conflict", `${name} is being restored`, `see: aether volume job list ${name}`);
}

export function findVolume(world: World, id: string, context: DecideContext): Volume | Rejection {
  const volume = world.get(volumes, id);
  if (volume !== undefined && sees(context.actor, volume.row.tenant)) return actorRefusal(world, context) ?? volume;
  return noVolume(id);
}

function machineRefusal(world: World, { id, row }: Volume, workload: Workload, instance: string): Rejection | null {
  const { spec, wanted } = workload.row;
  const show = `see: aether workload show ${nameOfWorkload(world, workload.id)}`;
  const name = nameOfVolume(world, id);
  if (row.wanted === "deleted") return reject("conflict", `volume ${name} is being deleted`, "see: aether volume list");
  if (lacksOrigin(row)) return reject("conflict", `${name} does not hold its snapshot's data`, `see: aether volume show ${name}`);
  const slot = instance.slice(workload.id.length + 1);
  if (wanted === "purged" || String(Number(slot)) !== slot || Number(slot) >= spec.replicas)
    return reject("not_found", `there is no instance ${instance}`, show);
  if ((spec.tenant ?? null) !== row.tenant)
    return reject(
      "conflict",
      `${name} and ${workload.id} have different tenants`,
      "make the volume with the workload's --tenant",
    );
  const why = spec.service === undefined ? whyNoDisks(spec, row.driver) : "is a release, which the next deployment replaces";
  if (why !== null)
    return reject("conflict", `${workload.id} ${why}`, `change its file, or write volume = "${name}" in [[volumes]] there`);
  const count = world.countBy(volumes, "attached", instance);
  return count < pluggedDisksMax ? null : reject("too_large", `${instance} has ${count} attached volumes`, "detach one first");
}

function userRefusal(world: World, volume: Volume, workload: Workload, instance: string): Rejection | null {
  const { id, row } = volume;
  const writer = world.get(workloads, writerOf(volume));
  const name = nameOfVolume(world, id);
  if (row.attachedTo !== undefined)
    return reject("conflict", `${name} is attached to ${row.attachedTo}`, `first: aether volume detach ${name}`);
  for (const each of [workload, ...(writer !== undefined && wantsInstances(writer.row) ? [writer] : [])])
    if (entryFor(each.id, each.row.spec.template.volumes, id) !== undefined)
      return reject("conflict", `the file of ${each.id} names ${name}`, "remove it from [[volumes]] there");
  // A machine that has not let go of the disk may get it back.
  const holders = world.by(placements, "disk", id);
  const user = userOfVolume(world, id);
  const other = holders.length === 0 ? user : holders.find((each) => instanceOf(each.id) !== instance);
  return other === undefined
    ? null
    : reject(
        "conflict",
        `${instanceOf(other.id)} on ${other.row.node} may still have ${name} open`,
        `see: aether volume show ${name}`,
      );
}

/** A machine whose data is on two nodes could start on neither. */
function nodeRefusal(world: World, { id, row }: Volume, workload: Workload, instance: string): Rejection | null {
  const homeOf = ({ node, requestedNode, driver }: Volume["row"]): string =>
    isShared(driver) ? unbound : node || (requestedNode ?? unbound);
  const { template } = specWithDisks(world, instance, workload.row.spec);
  const others = volumesOf(world, workload.id, instance.slice(workload.id.length + 1), template.volumes);
  const nodes = [...activePlacementsOf(world, instance).map((each) => each.row.node), ...others.map((each) => homeOf(each.row))];
  const other = homeOf(row) === unbound ? undefined : nodes.find((node) => node !== unbound && node !== homeOf(row));
  const name = nameOfVolume(world, id);
  return other === undefined
    ? null
    : reject(
        "conflict",
        `${name} is on ${homeOf(row)}, and ${instance} on ${other}`,
        row.used
          ? `move the volume: aether volume migrate ${name} --to ${other}`
          : `it has no data yet: remove it, and create it with --node ${other}`,
      );
}

function orderDetachment(world: World, { id, row }: Volume, instance: string | undefined, unplug: "ask" | "force"): Decision {
  const isMeant = (name: string | undefined): boolean => name !== undefined && (instance === undefined || name === instance);
  const generation = currentGeneration(world)?.generation ?? 1;
  const holders = world.by(placements, "disk", id).filter((each) => isMeant(instanceOf(each.id)));
  const orders = holders.flatMap((holder) => {
    const disk = holder.row.disks?.find(({ volume }) => volume === id);
    if (disk === undefined || disk.unplug === unplug || disk.unplug === "force") return [];
    return PlacementDiskOrdered.of(holder.id, { volume: id, slot: disk.slot, generation, unplug });
  });
  const events = [...(isMeant(row.attachedTo) ? [VolumeDetachOrdered.of(id, {})] : []), ...orders];
  // A migration waits for a disk that is on its way out, so it does not stand in the way of more force.
  return (isMeant(row.attachedTo) ? busyRefusal(world, id, row.attachedTo) : null) ?? { events };
}
