import { isSameJson } from "../../kernel/canonical-json.ts";
import type { World } from "../../kernel/world.ts";
import { deploymentId, serviceOf } from "../release/release.ts";
import { deployments, type Deployment } from "./state.ts";

/** The number of the newest earlier release with the same content. A rollback is such a release, and so is a file that was changed back. */
export function findRestoredRelease(world: World, { id, row }: Pick<Deployment, "id" | "row">): number | undefined {
  for (let number = (row.from ?? 0) - 1; number > 0; number--) {
    const earlier = world.get(deployments, deploymentId(serviceOf(id), number))?.row;
    // Older deployments are forgotten.
    if (earlier === undefined) return undefined;
    if (earlier.state === "completed" && isSameJson(earlier.release, { ...row.release, number })) return number;
  }
  return undefined;
}
