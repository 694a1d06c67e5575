/** What the jobs of a volume tell about its newest backup. */
import type { World } from "../../kernel/world.ts";
import type { Outcome } from "../job/shapes.ts";
import { volumeJobs } from "../job/state.ts";

/** Why the newest backup of a volume may lack what its hook was to write. */
export function findHookWarning(world: World, volume: string): string | undefined {
  return findNewestBackupOutcome(world, volume)?.hookWarning;
}

/** What the node has reported with the volume's newest backup. */
export function findNewestBackupOutcome(world: World, volume: string): Outcome | undefined {
  const [newest] = world
    .by(volumeJobs, "volume", volume)
    .filter(({ row }) => row.outcome.backup !== undefined)
    .toSorted((a, b) => b.row.requested.index - a.row.requested.index);
  return newest?.row.outcome;
}
