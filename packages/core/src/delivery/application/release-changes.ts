/** What a deployment has changed, for the history. */
import type { World } from "../../kernel/world.ts";
import { changedReleaseKeys, formatKeys, type Reader } from "../release/changed-keys.ts";
import { deployments, type Deployment } from "../deployment/state.ts";
import { deploymentId, serviceOf } from "../release/release.ts";
import { services } from "./state.ts";

/** Undefined for a first release, one that only restarts, and one whose predecessor is forgotten. */
export function describeChanges(world: World, { id, row }: Deployment, reader: Reader): string | undefined {
  if (row.from === null) return undefined;
  const service = world.get(services, serviceOf(id))?.row;
  const replaced = world.get(deployments, deploymentId(serviceOf(id), row.from))?.row.release;
  const before = [service?.stable, service?.previous, replaced].find((release) => release?.number === row.from);
  if (before == null) return undefined;
  // Routes also change between releases, which no row records.
  const keys = changedReleaseKeys(before, row.release, reader).filter(({ key }) => !key.startsWith("routes"));
  return keys.length === 0 ? undefined : formatKeys(keys);
}
