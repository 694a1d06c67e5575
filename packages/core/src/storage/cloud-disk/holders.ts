/** Which nodes can hold a cloud disk. Each reason is a clause about the node. */
import { cloudInstances } from "../../cluster/cloud-instance/state.ts";
import { zoneOfNode } from "../../cluster/cloud-instance/zone.ts";
import { isProvided } from "../../cluster/fence-levels/effective-levels.ts";
import { machineSizeOf } from "../../cluster/machine-size/state.ts";
import type { World } from "../../kernel/world.ts";
import { cloudDisks, type CloudDiskRow, type Attachment } from "./state.ts";
import { agents } from "../../cluster/agent/state.ts";
import { isResponding } from "../failover/volume-failover.ts";
import { isProven } from "../../fencing/fence/state.ts";

/** No size of any vendor takes fewer. It counts until the leader has recorded the node's size. */
const disksOfAnySize = 3;

/** False for a host that an operator has joined to a cloud's cluster. */
export const hasVendorMachine = (world: World, node: string): boolean =>
  world.get(cloudInstances, node) !== undefined && isProvided(world, node);

/** The machine of a node that answers. An operator can join any host under a member's name, and that host does not get the device. */
export function findHost(world: World, node: string | null): Pick<Attachment, "node" | "incarnation" | "machine"> | undefined {
  if (node === null || !isResponding(world, node) || !isProvided(world, node)) return undefined;
  const machine = world.get(cloudInstances, node)?.row;
  const incarnation = world.get(agents, node)?.row.incarnation;
  const isThere = machine?.state === "enrolled" && machine.id !== null && incarnation !== undefined;
  return isThere ? { node, incarnation, machine: machine.id } : undefined;
}

/** The agent that answers for the attachment. A mount outlives its agent, so one that joins again on the same machine inherits it. */
export function incarnationOnMachine(world: World, { node, machine, incarnation }: Attachment): number {
  const isOnMachine = world.get(cloudInstances, node)?.row.id === machine && isProvided(world, node);
  return isOnMachine ? (world.get(agents, node)?.row.incarnation ?? incarnation) : incarnation;
}

export const isProvenOff = (world: World, attachment: Attachment): boolean =>
  isProven(world, attachment.node, incarnationOnMachine(world, attachment));

/** Also before the disk's receipt, since the vendor may have made it beside its node already. */
export const zoneOfDisk = (world: World, { made, node }: CloudDiskRow): string =>
  made?.zone ?? zoneOfNode(world, node ?? "") ?? "";

export const kindOfDisk = (world: World, { made, node }: CloudDiskRow): string | undefined =>
  made?.kind ?? machineSizeOf(world, node ?? "")?.diskKind;

/** Why the node cannot attach so many further disks, or null. */
export function whyNoAttachments(world: World, node: string, count: number): string | null {
  if (!hasVendorMachine(world, node)) return "it is no machine of the vendor";
  if (findHost(world, node) === undefined) return "its machine is not ready";
  const disksMax = machineSizeOf(world, node)?.disksMax ?? disksOfAnySize;
  const isFull = count > 0 && world.countBy(cloudDisks, "node", node) + count > disksMax;
  return isFull ? `its size takes at most ${disksMax} cloud ${disksMax === 1 ? "disk" : "disks"}` : null;
}

/** Why the vendor could never attach the disk to the node's present machine, or null. A node's next machine may be in another zone. */
export function whyOutOfReach(world: World, disk: CloudDiskRow, node: string): string | null {
  const zone = zoneOfDisk(world, disk);
  if (!hasVendorMachine(world, node) || zoneOfNode(world, node) !== zone) return `it is not in the zone ${zone}`;
  const diskKind = kindOfDisk(world, disk);
  const nodeKind = machineSizeOf(world, node)?.diskKind;
  const mayFit = diskKind === undefined || nodeKind === undefined || nodeKind === diskKind;
  return mayFit ? null : `its size takes no disk of the kind ${diskKind}`;
}

/** Whether the node that is to have the disk answers, and can attach it. */
export const isUsableOnNode = (world: World, disk: CloudDiskRow): boolean =>
  disk.node !== null && isResponding(world, disk.node) && whyOutOfReach(world, disk, disk.node) === null;
