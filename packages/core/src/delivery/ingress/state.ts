/** An entrance: a node that runs the proxy. Ids are the names of nodes. */
import { agents, isGone } from "../../cluster/agent/state.ts";
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { EntranceEvent } from "./events.ts";
import type { EntranceReport, EntranceSettings, ProxyKind } from "./settings.ts";

export interface EntranceRow {
  readonly settings: EntranceSettings;
  /** Its address 0.0.0.0 includes IPv6. */
  readonly ipv6?: true;
  /** What `auto` means for an entrance that has run this proxy since before an upgrade. */
  readonly keptProxy?: ProxyKind;
  /** Index of the entry that last opened it. */
  readonly opened: number;
  readonly closing: boolean;
  readonly report: { readonly stamp: Stamp; readonly state: EntranceReport } | null;
}

/** A cloud's load balancer in front of entrances (balancer.ts). */
export interface BalancerRow {
  /** The vendor's ids of machines, ascending. */
  readonly targets: readonly string[];
  readonly isDone: boolean;
  readonly fault: string;
}

export const balancers: Table<BalancerRow> = { name: "balancer" };

export const entrancesMax = 64;

export const entrances: Table<EntranceRow, "port"> = {
  name: "entrance",
  indexes: { port: ({ settings }) => [String(settings.httpPort), String(settings.httpsPort)] },
};

/**
 * Whether this node's proxy counts as live, so that routing changes wait for its confirmation. If not, it has ended or serves stale routes
 * (docs/internals/delivery.md).
 */
export function mayServe(world: World, node: string): boolean {
  const agent = world.get(agents, node)?.row;
  if (agent === undefined) return false;
  return agent.handover !== null || (agent.key !== null && agent.contact !== "lost" && !isGone(agent));
}

/** Names, ascending. */
export const liveEntrances = (world: World): readonly string[] =>
  [...world.all(entrances)].flatMap(({ id }) => (mayServe(world, id) ? [id] : [])).toSorted();

export function evolveEntrance(
  row: EntranceRow | undefined,
  event: EntranceEvent,
  { index }: EventContext,
): EntranceRow | undefined {
  if (event.type === "EntranceOpened") {
    const { settings, ipv6 } = event;
    const keptProxy = settings.proxy === "auto" ? row?.keptProxy : undefined;
    return { settings, ...(ipv6 && { ipv6 }), ...(keptProxy && { keptProxy }), opened: index, closing: false, report: null };
  }
  if (row === undefined) throw new Error(`${event.type} of entrance ${event.id}, which does not exist`);
  switch (event.type) {
    case "EntranceReported":
      return { ...row, report: { stamp: event.stamp, state: event.state } };
    case "EntranceCloseOrdered":
      return { ...row, closing: true };
    case "EntranceClosed":
      return undefined;
    default:
      throw foreignEvent("entrance", event);
  }
}
