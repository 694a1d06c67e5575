/**
 * A root disk that is no volume ends with its placement, until the cluster and the machine's agent can keep it (own-files.ts). Meanwhile
 * the scheduler leaves such a placement alone, and a command that would end it is refused or needs consent.
 */
import { agentSupports } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { hasScratchRoot } from "../spec/scratch-root.ts";
import { templateAt, workloads } from "../workload/state.ts";
import { placementPresence } from "./eligibility.ts";
import { hasRun, isActive, keptFilesOf, placements, type Placement, type PlacementRow } from "./state.ts";

export function hasUnkeptRootDisk(world: World, row: PlacementRow): boolean {
  if (!isActive(row) || row.workloadType === "job" || keptFilesOf(row) !== undefined || !hasRun(row)) return false;
  const workload = world.get(workloads, row.workload)?.row;
  if (workload === undefined || workload.wanted === "purged" || workload.spec.rootDisk === "temporary") return false;
  const template = templateAt(workload, row.revision);
  if (template === undefined || !hasScratchRoot(template) || placementPresence(world, row) === "gone") return false;
  return !supports(world, "keptRootDisks") || !agentSupports(world, row.node, "keptRootDisks");
}

export const listUnkeptRootDisks = (world: World, workload: string): readonly Placement[] =>
  world.by(placements, "workload", workload).filter(({ row }) => hasUnkeptRootDisk(world, row));

export const explainUnkeptRootDisk = ({ workload, slot, node }: PlacementRow): string =>
  `the root disk of ${workload}.${slot} is no volume, and ${node} would discard it`;

export function adviseOnUnkeptRootDisk(world: World, { node }: PlacementRow): string {
  if (!supports(world, "keptRootDisks")) return "the disk is kept after: aether cluster upgrade --finalize";
  const upgrade = `the disk is kept once the agent of ${node} is upgraded: aether cluster upgrade, then aether cluster upgrade --finalize`;
  return `${upgrade}; to give the disk up, write root_disk = "temporary"`;
}

export const refuseUnkeptRootDisk = (world: World, row: PlacementRow): Rejection =>
  reject("conflict", explainUnkeptRootDisk(row), adviseOnUnkeptRootDisk(world, row));
