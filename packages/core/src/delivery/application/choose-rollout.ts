/** How a blueprint's new release of a service replaces the stable one. `row` is undefined for a new service. */
import type { World } from "../../kernel/world.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { isStateful } from "../../scheduling/plan/careful-update.ts";
import type { DeclaredService } from "../release/release.ts";
import { carefulRollout, fastRollout, type Rollout } from "../release/rollout.ts";
import { sizeAfter } from "./resizing.ts";
import type { ServiceRow } from "./state.ts";

/**
 * Shifting traffic in steps needs a stable side beside the candidate. A first release has none, nor has one in place that follows another
 * in place, nor a stopped service. These get a rollout of one step. One in place keeps its hold, in which its traffic is evaluated and the
 * earlier release can return.
 */
export function chooseRollout(declared: DeclaredService, row: ServiceRow | undefined): Rollout {
  const { content, settings } = declared;
  const canHaveGate = totalAfter(declared, row) > 1;
  const { holdMs } = settings.rollout;
  if (canHaveGate && stopsStatefulInstances(declared, row)) return { ...carefulRollout(settings.rollout), holdMs };
  const stable = row?.stable ?? null;
  if (stable === null || row?.isStopped === true) return fastRollout(settings.rollout);
  return stable.inPlace && content.inPlace ? { ...fastRollout(settings.rollout), holdMs } : settings.rollout;
}

/** Warns of an update that cannot keep `min_available`, because that is all instances. */
export function floorWarnings(world: World, declared: DeclaredService, row: ServiceRow | undefined): readonly string[] {
  const { minAvailable } = declared.settings;
  const total = totalAfter(declared, row);
  if (minAvailable === null || minAvailable < total || !stopsStatefulInstances(declared, row)) return [];
  const name = fullNameOf(world, declared.name);
  return [`${name} has min_available = ${minAvailable} of ${total}, and its update takes one instance down at a time`];
}

const totalAfter = ({ settings }: DeclaredService, row: ServiceRow | undefined): number => sizeAfter(row, settings, "new").total;

const stopsStatefulInstances = ({ content }: DeclaredService, row: ServiceRow | undefined): boolean =>
  row?.stable?.inPlace === true && row.isStopped !== true && isStateful(content.spec);
