/** What lies on a cloud disk. */
import type { World } from "../../kernel/world.ts";
import { volumes, type Volume } from "../volume/state.ts";

export const volumesOnDisk = (world: World, disk: string): readonly Volume[] => world.by(volumes, "disk", disk);

/** The sizes in bytes of all that the disk holds or is about to get. A disk for which this is empty is deleted once it has no files. */
export const listSizesOnDisk = (world: World, disk: string): readonly number[] =>
  volumesOnDisk(world, disk).map(({ row }) => row.sizeBytes);
