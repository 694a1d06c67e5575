/** What an auction adds for an instance whose new volumes are to get a cloud disk (storage/cloud-disk/allocate.ts). */
import { getsDiskOn, type DiskRequest } from "../../storage/cloud-disk/allocate.ts";
import { withVolumesOn, type Claimant } from "../../storage/claim/volume-claims.ts";
import type { Reason } from "../../workloads/auction/reasons.ts";
import { uncheckedLack, noReservation, plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { computeScore } from "../../workloads/bid/score.ts";
import { poolRules } from "../../workloads/pool/state.ts";
import { anyCloudDisk, driverNeed } from "../../workloads/spec/storage.ts";
import type { Batch } from "./batch.ts";
import { detailCharsMax, type Bidder } from "./bidders.ts";

/** Why the node cannot have the volumes, or null. They are no part of `demand`, so a node that keeps them itself needs further room. */
export function findDiskBar({ world, disks }: Batch, bidder: Bidder, request: DiskRequest, demand: Reservation): Reason | null {
  const { name, offer, account, profile, lacks, pool } = bidder;
  if (!getsDiskOn(world, name, request)) {
    const supply = { offer, reserved: account.reserved, limits: profile.limits };
    const score = computeScore(plus(demand, roomOnOwnDisk(request)), supply, poolRules(world, pool));
    return typeof score !== "number" && score.reason === "disk" ? score : null;
  }
  const why = lacks[driverNeed(anyCloudDisk)] ?? disks.whyNotOn(name, request);
  if (why === null) return null;
  return {
    reason: why === uncheckedLack ? "late" : "cloud-disk",
    detail: `${name}: ${why}`.slice(0, detailCharsMax).toWellFormed(),
  };
}

/** The instance with the storage that its new volumes have on this node. The batch gets the disk's order, or is charged with their room. */
export function placeOnDisk(batch: Batch, instance: Claimant, request: DiskRequest | undefined, node: string): Claimant {
  if (request === undefined) return instance;
  if (!getsDiskOn(batch.world, node, request)) {
    batch.ledger.grow("node", node, roomOnOwnDisk(request));
    return instance;
  }
  const { storage, events } = batch.disks.take(node, request);
  for (const event of events) batch.add(event);
  const ids = request.volumes.map(({ id }) => id);
  return withVolumesOn(instance, ids, storage);
}

const roomOnOwnDisk = ({ volumes }: DiskRequest): Reservation =>
  volumes.reduce((sum, { sizeBytes }) => plus(sum, { diskBytes: sizeBytes }), noReservation);
