/**
 * What a singleton does on a node that is cut off (docs/internals/fencing.md). The choice is made once, with the placement. So node and
 * members cannot disagree on it, whatever changes while they are apart.
 */
import { agents } from "../../cluster/agent/state.ts";
import { effectiveFenceLevels, isVerified } from "../../cluster/fence-levels/effective-levels.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { poolOf, poolRules } from "../pool/state.ts";
import { isSingleton, isTiedToNode, type WhenCutOff } from "../spec/lease.ts";
import type { WorkloadRow } from "../workload/state.ts";
import { hasCloudDisk, type PlacementRow } from "./state.ts";
import { stopsWithoutChoice } from "../../old-data/cut-off-choice.ts";

/** For a new placement on a node. Undefined when it is no singleton, stays, or stops without a recorded choice. */
export function cutOffChooser(world: World, workload: Stored<WorkloadRow>): (node: string) => WhenCutOff | undefined {
  const { type, template } = workload.row.spec;
  if (!isSingleton(workload.row.spec) || template.stay === true) return () => undefined;
  const stop = stopsWithoutChoice(world, workload) ? undefined : "stop";
  return (node) => {
    if (template.whenCutOff !== undefined) return template.whenCutOff;
    if (template.failoverMs !== undefined) return "stop";
    const agent = world.get(agents, node)?.row;
    if (agent?.report == null) return stop;
    if (type === "daemon" || isTiedToNode(template)) return "run";
    const { whenCutOff = "auto" } = poolRules(world, poolOf(world, agent.profile));
    if (whenCutOff !== "auto") return whenCutOff === "run" ? "run" : stop;
    return stop !== undefined && isFencedByDevice(world, node) ? "run" : stop;
  };
}

/** Whether the node has no `lease` level, and a fence device whose "off" would free a singleton that runs on. */
function isFencedByDevice(world: World, node: string): boolean {
  const levels = effectiveFenceLevels(world, node);
  if (!levels.every((level) => level.type !== "lease")) return false;
  return levels.some((level) => isVerified(world, node, level));
}

export const stopsWhenCutOff = ({ singleton, stay, whenCutOff }: PlacementRow): boolean =>
  singleton === true && stay !== true && whenCutOff !== "run";

/** Whether a new placement on the same node would get the opposite choice between stopping and running on. */
export function isChoiceOutdated(row: PlacementRow, choose: ReturnType<typeof cutOffChooser>): boolean {
  const choice = choose(row.node);
  // One that is a singleton only by its cloud disk has no choice.
  if (choice === undefined && hasCloudDisk(row)) return false;
  return (row.whenCutOff === "run") !== (choice === "run");
}
