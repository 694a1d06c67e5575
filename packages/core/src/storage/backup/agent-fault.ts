/** The jobs that a node's agent is too old for. */
import { shownBackupId } from "./newest.ts";
import { agentSupports } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import type { World } from "../../kernel/world.ts";
import type { VolumeJobRow } from "../job/state.ts";
import { findNamedBackup, findSharedOnlyFault } from "./repositories/access.ts";

/** Why the node's agent cannot do the job, or null. */
export const findAgentFault = (world: World, job: VolumeJobRow, node: string): string | null =>
  findSharedOnlyFault(world, job, node) ?? findFirstPartFault(world, job, node) ?? findReplayFault(world, job, node);

function findReplayFault(world: World, job: VolumeJobRow, node: string): string | null {
  if (agentSupports(world, node, "databases")) return null;
  if ("replay" in job.task) return `the agent of ${node} is too old to replay a database's log; upgrade it`;
  const isBase = findNamedBackup(world, job)?.database !== undefined;
  return isBase ? `the agent of ${node} is too old to read a database's backup; upgrade it` : null;
}

/**
 * An agent without `capturesInPasses` lists the first of a backup's two parts as a backup with the consistency `none`, and would restore it
 * alone (docs/internals/storage.md). The catalog cannot tell that from a backup of live files.
 */
function findFirstPartFault(world: World, job: VolumeJobRow, node: string): string | null {
  if (!supports(world, "capturesInPasses") || agentSupports(world, node, "capturesInPasses")) return null;
  const backup = findNamedBackup(world, job);
  if (backup?.consistency !== "none") return null;
  return `backup ${shownBackupId(backup)} may have a second part, which the agent of ${node} is too old to read; upgrade it`;
}
