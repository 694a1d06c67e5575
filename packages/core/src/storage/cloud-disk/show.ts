/** What people are told of a volume's cloud disk. */
import * as Schema from "effect/Schema";
import { Count } from "../../kernel/route-shapes.ts";
import type { Finding } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { isResponding, usersOfVolume } from "../failover/volume-failover.ts";
import type { Volume } from "../volume/state.ts";
import { zoneOfDisk, isUsableOnNode } from "./holders.ts";
import { disksOfPlacement, findDisk } from "./users.ts";
import { answerOf, isMounted, type CloudDiskRow } from "./state.ts";
import { isActive, type PlacementRow } from "../../workloads/placement/state.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { lacksDisk } from "../../workloads/spec/storage.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

export const DiskShown = Schema.Struct({
  id: Schema.String,
  zone: Schema.String,
  sizeBytes: Count,
  /** `waiting`: for a fence, or for another node in its zone. `moving`: its instances stop, and it then goes to another node. */
  state: Schema.Literals(["creating", "attaching", "mounted", "waiting", "moving", "lost", "deleting"]),
  /** Null until the vendor has made it. */
  vendorId: Schema.NullOr(Schema.String),
  /** Why no node takes it, or why the last step has failed. */
  why: Schema.NullOr(Schema.String),
});
type DiskShown = typeof DiskShown.Type;

/** Null if an instance may be placed on the disk's node. It need not be mounted yet, because the agent waits for that. */
export function explainDiskWait(world: World, { id, row }: Pick<Volume, "id" | "row">): string | null {
  if (!isOnCloudDisk(row.driver) || lacksDisk(row)) return null;
  const disk = findDisk(world, row)?.row;
  const name = nameOfVolume(world, id);
  const subject = `the cloud disk of ${name}`;
  // A restore of the cluster may bring back a volume whose disk has no row.
  if (disk === undefined || disk.state === "lost") return `${subject} is gone; see: aether volume show ${name}`;
  if (disk.target !== undefined) return `${subject} is moving to ${disk.target}`;
  const node = disk.node ?? "";
  const isUsable = isUsableOnNode(world, disk);
  // A disk whose node has too little room may stay, if room is made there.
  if (isUsable && (disk.delay === undefined || findCandidate(world, node)?.unavailable === null)) return null;
  if (disk.delay !== undefined) return `${subject} waits for a node in the zone ${zoneOfDisk(world, disk)}: ${disk.delay}`;
  if (disk.attachment === null) return `${subject} is about to get another node`;
  return `${subject} moves to another node once ${row.node} is proven off; see: aether fence show ${row.node}`;
}

/** Why the disk of a placed instance does not come, or undefined. Its node knows only that the disk is not there. */
export function explainAwaitedDisk(world: World, placement: PlacementRow): string | undefined {
  if (!isActive(placement)) return undefined;
  for (const { id, row } of disksOfPlacement(world, placement)) {
    if (row.attachment?.phase === "attached") continue;
    if (row.fault !== null) return `it waits for the cloud disk ${id}, for which a call to the vendor fails: ${row.fault}`;
    const holder = row.attachment?.phase === "releasing" ? row.attachment.node : undefined;
    if (holder !== undefined && !isResponding(world, holder))
      return `it waits for the cloud disk ${id}, which ${holder} has until it is proven off; see: aether fence show ${holder}`;
  }
  return undefined;
}

/** Null unless no node takes the volume's disk, and its instances have stopped for that. Its data is safe meanwhile. */
export function describeWaitingDisk(world: World, volume: Volume): Finding | null {
  const disk = findDisk(world, volume.row)?.row;
  const summary = disk?.delay === undefined ? null : explainDiskWait(world, volume);
  if (disk === undefined || summary === null || usersOfVolume(world, volume.id).length > 0) return null;
  const when = `no data is lost; unless a pool with max adds a node in ${zoneOfDisk(world, disk)}, add one or make room`;
  return { summary, next: { when, command: "aether cluster scale --help" }, effect: "visitors" };
}

/** The disk as `volume show` has it. Undefined for any other storage. */
export function showDisk(world: World, row: Volume["row"]): DiskShown | undefined {
  const disk = findDisk(world, row);
  if (disk === undefined) return undefined;
  const { made, sizeGiB, delay, fault, attachment } = disk.row;
  return {
    id: disk.id,
    zone: zoneOfDisk(world, disk.row),
    sizeBytes: (made?.sizeGiB ?? sizeGiB) * 2 ** 30,
    state: stateOfDisk(world, disk.row),
    vendorId: made?.ref ?? null,
    why: delay ?? (attachment && answerOf(attachment)?.fault) ?? fault,
  };
}

function stateOfDisk(world: World, disk: CloudDiskRow): DiskShown["state"] {
  if (disk.state !== "kept") return disk.state;
  if (disk.made === null) return "creating";
  if (disk.target !== undefined) return "moving";
  if (disk.delay !== undefined || !isUsableOnNode(world, disk)) return "waiting";
  return isMounted(disk) ? "mounted" : "attaching";
}
