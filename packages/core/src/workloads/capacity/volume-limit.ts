/**
 * Decides when the size of a plain folder becomes a limit (docs/internals/storage.md): when the volume is new, or when its size
 * is raised. A volume from before that feature may hold more than its size, so nothing else makes it one.
 */
import { agents } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { hasFilesOnNode } from "../spec/drivers.ts";
import type { Template } from "../spec/spec.ts";
import { VolumeGrown, VolumeLimited } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";

type Sized = Pick<Template["volumes"][number], "driver" | "sizeBytes">;

/** A machine's folder holds a disk, which has that size already. */
export const canBeLimited = (world: World, kind: Template["kind"], { driver, sizeBytes }: Sized): boolean =>
  supports(world, "volumeLimits") && kind !== "vm" && hasFilesOnNode(driver) && sizeBytes > 0;

/** The events that give the volume its writer's size. An entry without a size leaves a volume the size that it has. */
export function sizeEvents(
  world: World,
  kind: Template["kind"],
  id: string,
  { driver, sizeBytes }: Sized,
): readonly DomainEvent[] {
  const row = world.get(volumes, id)?.row;
  const grows = row !== undefined && sizeBytes > row.sizeBytes;
  const isDue = row?.isLimited !== true && (grows || row?.used !== true);
  const becomesLimit = isDue && canBeLimited(world, kind, { driver, sizeBytes: Math.max(sizeBytes, row?.sizeBytes ?? 0) });
  return [...(grows ? [VolumeGrown.of(id, { sizeBytes })] : []), ...(becomesLimit ? [VolumeLimited.of(id, {})] : [])];
}

/** What the volume holds, as that node has last reported. */
export function findReportedBytes(world: World, node: string, id: string): number | undefined {
  return world.get(agents, node)?.row.report?.state.volumeUsage?.find(({ volume }) => volume === id)?.usedBytes;
}
