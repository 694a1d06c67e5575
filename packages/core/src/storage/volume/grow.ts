/** Growing a standalone volume, also under a running machine (docs/internals/storage.md). place.ts finds the room. */
import { nothing, reject } from "../../kernel/command.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { World } from "../../kernel/world.ts";
import { plus } from "../../workloads/bid/protocol.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { quotaExcess } from "../../workloads/capacity/tenant-quota.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { entryOfVolume } from "./replicas.ts";
import { findVolume } from "./attach.ts";
import { GrowVolume } from "./commands.ts";
import { VolumeGrowOrdered } from "./events.ts";
import { writerOf, type Volume } from "./state.ts";

export const growRule = GrowVolume.decidedBy((world, { id, sizeBytes }, context) => {
  const volume = findVolume(world, id, context);
  if ("rejected" in volume) return volume;
  const { row } = volume;
  const name = nameOfVolume(world, id);
  if (row.wanted === "deleted") return reject("conflict", `volume ${name} is being deleted`, "see: aether volume list");
  if (sizeBytes === (row.growingTo ?? row.sizeBytes)) return nothing;
  if (sizeBytes < row.sizeBytes)
    return reject(
      "conflict",
      `volume ${name} has ${bytesText(row.sizeBytes)}, and cannot shrink`,
      "make a new one, and copy the data",
    );
  const order = { events: [VolumeGrowOrdered.of(id, { sizeBytes })] };
  if (sizeBytes === row.sizeBytes) return order;
  if (entryOfVolume(world, id) !== undefined)
    return reject("conflict", `the file of ${writerOf(volume)} names ${name}`, "raise its size there, and run the file again");
  const excess = findGrowthExcess(world, volume, sizeBytes);
  return excess === null ? order : reject("too_large", excess, `see: aether tenant show ${row.tenant}`);
});

/** Why its tenant may not have the volume at this size, or null. */
export function findGrowthExcess(world: World, { row }: Volume, sizeBytes: number): string | null {
  if (row.tenant === null) return null;
  const { reserved, instances } = sumAccount(world, "tenant", row.tenant);
  const excess = quotaExcess(world, row.tenant, {
    reserved: plus(reserved, { diskBytes: sizeBytes - row.sizeBytes }),
    instances,
  });
  return excess && `with ${bytesText(sizeBytes)} for this volume, ${excess.detail}`;
}
