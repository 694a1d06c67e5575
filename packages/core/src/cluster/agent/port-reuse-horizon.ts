/**
 * A lost node may still route traffic by its old view, to ports and addresses that others have given up. These rules tell when those are
 * safe to reuse (docs/internals/delivery.md, "Held ports").
 */
import type { Horizon } from "../agent-protocol/frames.ts";
import type { World } from "../../kernel/world.ts";
import { agents, type AgentRow } from "./state.ts";

/**
 * Of the nodes that may still route, the one that was lost first. `index`: the entry that recorded its loss. An outdated agent counts as
 * lost from the beginning, because no entry records how old its routes are.
 */
export function firstLost(world: World): Horizon["lost"] {
  const [outdated] = world.by(agents, "has", "frozen-routes");
  if (outdated !== undefined) return { node: outdated.id, index: 0, isOutdated: true };
  const [first] = world.by(agents, "has", "stale-routes").toSorted((a, b) => a.row.contactIndex - b.row.contactIndex);
  return first && { node: first.id, index: first.row.contactIndex };
}

/**
 * The lost node that may still send another host's traffic to this node's IP address, if any. That host's port holds have ended with it, and
 * nobody knows which ports they were. So the node gets no new work until the lost one is back or gone.
 */
export function staleRouterTo(world: World, name: string): string | undefined {
  const own = world.get(agents, name)?.row;
  const host = own?.report?.state.host;
  if (own === undefined || host === undefined || world.countBy(agents, "has", "stale-routes") === 0) return undefined;
  for (const { id, row } of world.by(agents, "host", host)) {
    const former = row.formerHosts?.find((one) => one.host === host)?.index ?? 0;
    // A host holds its own ports, whatever its address. So under the node's own name only an earlier host counts.
    const untilForOwnName = former <= own.incarnation ? former : 0;
    const until = id === name ? untilForOwnName : Math.max(former, heldUntil(row, host, own));
    const routers = until === 0 ? [] : world.by(agents, "has", "stale-routes");
    const [router] = routers.flatMap((one) => (one.id !== id && one.row.contactIndex <= until ? one.id : [])).toSorted();
    if (router !== undefined) return router;
  }
  return undefined;
}

/** Until which entry routes may have named `row` at its present address. 0 for a neighbour on one computer: agents there share their claims. */
function heldUntil(row: AgentRow, host: string, successor: AgentRow): number {
  if (row.report?.state.host !== host) return 0;
  if (row.left) return row.since.index;
  const arrival = Math.max(successor.incarnation, successor.formerHosts?.at(-1)?.index ?? 0);
  return row.contact === "lost" && row.contactIndex <= arrival ? arrival : 0;
}
