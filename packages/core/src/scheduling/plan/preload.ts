/**
 * An instance that stays has only its node, often behind a poor link. So before an update stops it, the node loads the files of the new
 * revision, and a download that fails stops nothing. This serves clusters and agents of level 6; from level 7 on succession.ts does it.
 */
import { agentSupports } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { World } from "../../kernel/world.ts";
import { PlacementPreloadOrdered } from "../../workloads/placement/events.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { artifactsOf } from "../../workloads/spec/artifacts.ts";
import { templateAt } from "../../workloads/workload/state.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import type { Obstacle } from "./pending-instance.ts";

/** Null if the placement may be stopped for the update. Otherwise it runs on, and this is what to order, or why the load has failed. */
export function awaitPreload(
  world: World,
  { id: name, row: workload }: Workload,
  { id, row }: Placement,
): { readonly order?: typeof PlacementPreloadOrdered.Type; readonly obstacle?: Obstacle } | null {
  const { revision, spec } = workload;
  const report = row.report?.state;
  // One that has never started has nothing to lose, and may be stuck in a download of its own.
  if (spec.template.stay !== true || report === undefined || report.phase === "starting") return null;
  const canPreload = supports(world, "preloads") && agentSupports(world, row.node, "preloads");
  const running = templateAt(workload, row.revision);
  if (!canPreload || running === undefined) return null;
  // A machine's image is only an artifact. A container's must also go into the engine's store.
  const image = spec.template.kind === "container" ? spec.template.image : undefined;
  const artifacts = artifactsOf(spec.template).map(({ digest }) => digest);
  const isThere = (digest: string): boolean => artifactsOf(running).some((file) => file.digest === digest);
  if (artifacts.every(isThere) && (image === undefined || isSameJson(image, running.image ?? null))) return null;

  if (row.preload?.revision !== revision)
    return { order: PlacementPreloadOrdered.of(id, { revision, artifacts, ...(image && { image }) }) };
  if (report.preloaded?.revision !== revision) return {};
  const { fault } = report.preloaded;
  if (fault === null) return null;
  const detail = `${name}.${row.slot} runs on in revision ${row.revision}, because ${row.node} cannot load revision ${revision}: ${fault}`;
  return { obstacle: { reason: "stay", detail } };
}
