/** Openings are the ways in which an operator who is no admin can still reach a member's machine, although the cluster has signers. */
import { agents, isMemberName } from "../../cluster/agent/state.ts";
import { isAdmin, notAdmin, operatorOf } from "../../cluster/cluster/access.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { members } from "../../cluster/member/state.ts";
import type { Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { placements, type PlacementRow } from "../../workloads/placement/state.ts";
import { templateAt, workloads } from "../../workloads/workload/state.ts";
import { signerPolicyOf } from "../signature/state.ts";
import { hostAccessOf, isOpenLabel, openLabel } from "./host-access.ts";

/** True also for a member that has left, and for a name that a future member may get. */
export const isMemberNode = (world: World, name: string): boolean => isMemberName(name) || world.get(members, name) !== undefined;

/** One sentence for each opening. */
export function findOpenings(world: World): readonly string[] {
  const isLocal = theCluster(world)?.row.provider === "local";
  const nodes = [...world.all(members)].flatMap(({ id, row }) => (row.left ? [] : id)).toSorted();
  const openings = nodes.flatMap((node) => {
    if (isOpenLabel(world.get(agents, node)?.row.profile.labels)) return `${node} has the label ${openLabel}=yes`;
    const running = world.by(placements, "node", node).flatMap(({ row }) => {
      const access = findRunningAccess(world, row);
      return access === null ? [] : `${node} still runs ${row.workload}, with ${access}`;
    });
    return [...new Set(running)];
  });
  return isLocal ? ["the members are processes on one computer, whose workloads can read their keys", ...openings] : openings;
}

/** The host access of a placement that has not ended. Null if it has none, or if the cluster no longer has its template. */
function findRunningAccess(world: World, placement: PlacementRow): string | null {
  if (placement.ended !== null) return null;
  const workload = world.get(workloads, placement.workload)?.row;
  if (workload === undefined) return null;
  const template = templateAt(workload, placement.revision);
  return template === undefined ? null : hostAccessOf(template);
}

/**
 * Whether an operator's row shows that `name` is an admin. This is stricter than `isAdmin`, which takes a name without a row for
 * bootstrap's. Use it for a name that comes without its role, or with rows that may be stale: a member that is behind lacks the row of a
 * new operator. A member's name never counts, because a person may have the same name.
 */
export const isAdminOnRecord = (world: World, name: string): boolean =>
  operatorOf(world, name) !== undefined && !isMemberNode(world, name) && isAdmin(world, name);

/** Why `name` may not open a shell or copy files in an instance, or null. If the instance's template is gone, it counts as having host access. */
export function memberAccessRefusal(
  world: World,
  name: string,
  node: string,
  template: Parameters<typeof hostAccessOf>[0] | undefined,
): Rejection | null {
  if (signerPolicyOf(world) === null || !isMemberNode(world, node)) return null;
  if (isAdminOnRecord(world, name)) return null;
  const access = template === undefined ? "an instance that has ended" : hostAccessOf(template);
  return access === null ? null : notAdmin(world, name, `enter an instance on member ${node} that has ${access}`);
}
