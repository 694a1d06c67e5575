import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import type { Api } from "../../base/context/api.ts";
import { requireVolume } from "../../base/placement/volumes.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { waitFor } from "../../base/terminal/wait.ts";

interface Goal {
  readonly what: string;
  readonly withinMs: number;
  readonly hint: string;
  readonly isReached: (volume: VolumeShown) => boolean;
}

const copyText = ({ standalone }: VolumeShown): string | undefined =>
  standalone?.origin?.state === "copying" ? "the snapshot is being copied; see: aether volume job list" : undefined;

/** Resolves with the volume when it has reached the goal, or at once with `--detach`. */
export function followVolume(api: Api, call: Invocation, id: string, goal: Goal): Promise<VolumeShown> {
  return waitFor({ ...goal, withinMs: call.duration("timeout") ?? goal.withinMs }, async () => {
    const volume = await requireVolume(api, id);
    if (call.switched("detach") || goal.isReached(volume)) return { ready: volume };
    const why = volume.standalone?.attachment?.why ?? volume.standalone?.delay ?? copyText(volume);
    return { waiting: why ?? "its node has not confirmed it" };
  });
}
