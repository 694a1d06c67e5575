import type { World } from "../../kernel/world.ts";
import { volumeJobs } from "../job/state.ts";

/** Why the newest backup of a volume may lack what its hook was to write. */
export function findHookWarning(world: World, volume: string): string | undefined {
  const [newest] = world
    .by(volumeJobs, "volume", volume)
    .filter(({ row }) => row.outcome.backup !== undefined)
    .toSorted((a, b) => b.row.requested.index - a.row.requested.index);
  return newest?.row.outcome.hookWarning;
}
