/** Machines that were made a moment ago, as the vendor lists them. */
import { labelKeys } from "@aether/cloud/internal/contract/labels";
import type { Instance } from "@aether/cloud/internal/contract/provider";
import { waitFor } from "../../base/terminal/wait.ts";

export interface MachineLister {
  readonly list: () => Promise<readonly Instance[]>;
  readonly inform: (text: string) => void;
}

/**
 * By node. Lists lag behind what was made: as long as one of `names` is missing they are looked at again, for `withinMs` at most; what is
 * missing then is not there.
 */
export function listedMachines(
  names: readonly string[],
  { list, inform }: MachineLister,
  withinMs: number,
): Promise<ReadonlyMap<string, Instance>> {
  return waitFor({ what: "the vendor lists the new machines", withinMs, everyMs: Math.min(500, withinMs), inform }, async () => {
    const byNode = new Map((await list()).map((instance) => [instance.labels[labelKeys.node] ?? instance.name, instance]));
    const missing = names.filter((name) => !byNode.has(name));
    if (missing.length === 0) return { ready: byNode };
    return { waiting: `waiting until ${missing.join(", ")} can be seen`, orElse: byNode };
  });
}
