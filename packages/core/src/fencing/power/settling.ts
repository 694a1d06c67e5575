/**
 * A node's contact shows the effect of a power order only after a delay. Until then the order is "settling", and the guards of fences count
 * the node as going down or booting.
 */
import { agents, isMonitored } from "../../cluster/agent/state.ts";
import type { World } from "../../kernel/world.ts";
import { members } from "../../cluster/member/state.ts";
import { isPending, type PowerRow } from "./state.ts";

const bootMs = 600_000;
/** By then the rows show that a node is off. A large fleet gets longer to find its members. */
const noticedMs = 30_000;
const noticedMsPerAgent = 10;

/** When `PowerSettled` is due, as the rows are now. */
export function settlesAt(world: World, node: string, row: PowerRow): number {
  if (isPending(row) || !row.settling) return Infinity;
  const noticedAt = row.since + noticedMs + noticedMsPerAgent * world.count(agents);
  const agent = world.get(agents, node)?.row;
  const listened = agent !== undefined && isMonitored(agent) ? agent : undefined;
  if ((listened ?? world.get(members, node)?.row)?.contact !== "reachable")
    return row.action === "off" ? noticedAt : row.since + bootMs;
  return (listened?.contactIndex ?? 0) > row.requested.index && row.action !== "off" ? row.since : noticedAt;
}
