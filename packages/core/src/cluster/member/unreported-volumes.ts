/** An empty volume of an image may get its first data while its node is cut off. Nothing deletes that unasked until the node has reported. */
import type { World } from "../../kernel/world.ts";
import type { VolumeRow } from "../../storage/volume/row.ts";
import { isKnownEmpty, listLiveWriters, type Volume } from "../../storage/volume/state.ts";
import { agents } from "../agent/state.ts";

type Named = Pick<Volume, "id" | "row">;

/** Whether it was found empty, and may have got data since. An instance on a node that is in contact reports a write at once. */
export function isUnreported(world: World, volume: Named): boolean {
  const { row } = volume;
  if (!isKnownEmpty(world, row) || row.lost !== undefined || isFindingCurrent(world, row)) return false;
  const agent = findAgent(world, row.node);
  const isWatching = listLiveWriters(world, volume).some((writer) => writer.row.incarnation === agent?.incarnation);
  return agent?.contact !== "reachable" || !isWatching;
}

/** Whether its node has been in contact ever since it found the volume empty. */
export function isFindingCurrent(world: World, { node, empty }: VolumeRow): boolean {
  const agent = findAgent(world, node);
  return agent?.contact === "reachable" && agent.incarnation === empty?.incarnation && agent.contactIndex < empty.index;
}

/** Whether this node has yet to report what its folder of the volume holds. */
export const awaitsReportOf = (world: World, volume: Named, node: string): boolean =>
  volume.row.leftEmptyOn?.includes(node) === true || (volume.row.node === node && isUnreported(world, volume));

/** The nodes that may have writes which no other copy has: those before a failover, or those to a volume that was taken for empty. */
export function listLastWriters(world: World, volume: Named): readonly string[] {
  const { failedOverFrom = [], node } = volume.row;
  return isUnreported(world, volume) ? [...failedOverFrom, node] : failedOverFrom;
}

/** A scope does not see the nodes. */
const findAgent = (world: World, node: string) => (world.confinement?.whole ?? world).get(agents, node)?.row;
