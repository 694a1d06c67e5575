/** The guards of fences, written a second time as scans of the committed rows. */
import { protections } from "@aether/core/internal/maintenance/protection/state";
import { agents, type AgentRow } from "@aether/core/internal/cluster/agent/state";
import type { Hold } from "@aether/core/internal/fencing/fence/events";
import { fences } from "@aether/core/internal/fencing/fence/state";
import { fencings } from "@aether/core/internal/fencing/levels/state";
import { currentGeneration } from "@aether/core/internal/cluster/generation/state";
import type { World } from "@aether/core/internal/kernel/world";
import { members } from "@aether/core/internal/cluster/member/state";
import { templateOf } from "@aether/core/internal/workloads/placement/decide";
import { defaultPool, pools } from "@aether/core/internal/workloads/pool/state";
import { hasProof, placed, wanted } from "../workloads/rows.ts";
import { isInstalled } from "../../world/names.ts";

export const isSilent = (row: AgentRow | undefined): boolean => row?.contact === "suspected" || row?.contact === "lost";

/** All guards that hold back the node's fence. */
export function listHolds(rows: World, node: string): readonly Hold[] {
  const isAutomatic = rows.get(fences, node)?.row.cause !== "operator";
  const duty = rows.get(agents, node)?.row.duty;
  const heardIn = rows.get(agents, node)?.row.report?.stamp.epoch.generation;
  const stands: Record<Hold, boolean> = {
    lock: (rows.get(fencings, node)?.row.lock ?? null) !== null,
    quorum: rows.get(members, node) !== undefined && !hasQuorumWithout(rows, node),
    // No simulated operator uses `node power`.
    boot: false,
    recovery: isAutomatic && heardIn !== undefined && heardIn !== currentGeneration(rows)?.generation,
    maintenance: isAutomatic && (duty === "draining" || duty === "decommissioned" || rows.get(protections, node) !== undefined),
    stay: isAutomatic && placed(rows, { node, stay: true, ...wanted }).length > 0,
    pool: isAutomatic && isMassSilence(rows),
  };
  return (Object.keys(stands) as Hold[]).filter((hold) => stands[hold]);
}

/**
 * What the node's present host carries that is owed a fence. Of a host that was given up only singletons count. One with a volume is not
 * switched off for instances that move without a proof.
 */
export function strandedOn(rows: World, node: string) {
  const row = rows.get(agents, node)?.row;
  if (row === undefined || row.vacated) return [];
  const carried = placed(rows, { node, incarnation: row.incarnation, ended: null }).filter(
    (each) => each.workloadType !== "daemon" && each.stay !== true,
  );
  if (row.left || row.revoked) return carried.filter((each) => each.singleton === true);
  const movable = carried.filter((each) => templateOf(rows, each)?.volumes.length === 0);
  return movable.length === carried.length ? movable : movable.filter((each) => each.exclusive === true);
}

/** Installed machines have a pool of their own. They count where the default pool has too few silent nodes to decide by itself. */
function isMassSilence(rows: World): boolean {
  const { fenceGuardNodes, fenceGuardPercent } = rows.get(pools, "default")?.row ?? defaultPool;
  const onDuty = [...rows.all(agents)].filter(
    ({ id, row }) => row.duty === "on-duty" && !row.revoked && !hasProof(rows, id, row.incarnation),
  );
  const inPool = onDuty.filter(({ id }) => !isInstalled(id));
  const countSilent = (nodes: typeof onDuty): number => nodes.filter(({ row }) => isSilent(row)).length;
  const isOverShare = (nodes: typeof onDuty): boolean => countSilent(nodes) / nodes.length > fenceGuardPercent / 100;
  const deciding = countSilent(inPool) >= fenceGuardNodes ? inPool : onDuty;
  return isOverShare(inPool) && countSilent(deciding) >= fenceGuardNodes && isOverShare(deciding);
}

function hasQuorumWithout(rows: World, node: string): boolean {
  const voters = [...rows.all(members)].filter(({ row }) => !row.left && (row.duty !== "joining" || row.retired.length > 0));
  const isFenced = (id: string): boolean => id === node || ["acting", "proven"].includes(rows.get(fences, id)?.row.state ?? "");
  const left = voters.filter(({ id, row }) => row.contact === "reachable" && row.duty !== "joining" && !isFenced(id));
  return left.length > voters.length / 2;
}
