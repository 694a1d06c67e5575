/**
 * How the volume of an image's `VOLUME` comes to be known as empty, and what a start does with it then (docs/internals/storage.md).
 *
 * | state    | row                  | the rules                       | it ends when                                       |
 * |----------|----------------------|---------------------------------|----------------------------------------------------|
 * | watched  | `isWatched`          | take it for a volume with data  | a receipt of its placement says what it holds      |
 * | empty    | `isWatched`, `empty` | pass it over: `isKnownEmpty`    | a receipt does not say so again, or a start comes  |
 * | ordinary | neither              | take it for a volume with data  | never                                              |
 */
import { agents } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import { isFindingCurrent, isUnreported } from "../../cluster/member/unreported-volumes.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { PlacementVolumesLeft } from "./events.ts";
import type { VolumeContent } from "./report.ts";
import type { PlacementRow } from "./state.ts";
import { isImageVolume } from "../names/image-volume.ts";
import type { Template } from "../spec/spec.ts";
import { VolumeFoundEmpty, VolumeRenewed, VolumeWatched, VolumeWatchEnded } from "../../storage/volume/events.ts";
import { isKnownEmpty, listLiveWriters, volumes, type Volume } from "../../storage/volume/state.ts";

/** For the entry that places the volume's writer on this node. The new run may write at once, so nothing is known of it yet. */
export function watchEvents(world: World, id: string, entry: Template["volumes"][number], node: string): readonly DomainEvent[] {
  const volume = world.get(volumes, id);
  if (volume === undefined) return isImageVolume(entry) && supports(world, "emptyVolumes") ? [VolumeWatched.of(id, {})] : [];
  const { empty, lost } = volume.row;
  if (empty === undefined) return [];
  const isOnSameHost = volume.row.node === node && world.get(agents, node)?.row.incarnation === empty.incarnation;
  if (!isKnownEmpty(world, volume.row) || (isOnSameHost && lost === undefined)) return [VolumeWatched.of(id, {})];
  const generation = currentGeneration(world)?.generation ?? 1;
  const renewed = VolumeRenewed.of(id, { node, generation, ...(isUnreported(world, volume) && { isUnreported: true }) });
  return [renewed, ...listLiveWriters(world, volume).map((writer) => PlacementVolumesLeft.of(writer.id, {}))];
}

/** What a placement's receipt changes about a volume that it has. */
export function contentEvents(
  world: World,
  { node, incarnation }: PlacementRow,
  { id, row }: Volume,
  contents: readonly VolumeContent[],
): readonly DomainEvent[] {
  if (row.isWatched !== true || row.node !== node) return [];
  const content = contents.find(({ volume }) => volume === id);
  if (content === undefined) return row.empty === undefined ? [] : [VolumeWatched.of(id, {})];
  if (!content.isEmpty) return [VolumeWatchEnded.of(id, {})];
  return isKnownEmpty(world, row) && isFindingCurrent(world, row) ? [] : [VolumeFoundEmpty.of(id, { incarnation })];
}

/** For an entry after which something other than the volume's instance may write to it. */
export const endWatch = (world: World, id: string): readonly DomainEvent[] =>
  world.get(volumes, id)?.row.isWatched === true ? [VolumeWatchEnded.of(id, {})] : [];
