import { supports } from "../../cluster/cluster/state.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { VolumeBegun } from "../volume/events.ts";

/** For a new volume, which must not get what an earlier one of its id has left on a node. */
export const beginEvents = (world: World, id: string): readonly DomainEvent[] =>
  supports(world, "guardedVolumes") ? [VolumeBegun.of(id, { generation: currentGeneration(world)?.generation ?? 1 })] : [];
