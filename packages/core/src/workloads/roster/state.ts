import type { Table, World } from "../../kernel/world.ts";
import type { RosterEvent, RosterFields } from "./events.ts";

/** Its peers are sorted by slot. */
export type RosterRow = typeof RosterFields.Type;

export const rosters: Table<RosterRow> = { name: "roster" };

export const evolveRoster = (_row: RosterRow | undefined, event: RosterEvent): RosterRow | undefined =>
  event.type === "RosterSet" ? event.roster : undefined;

/** An instance that the spec no longer asks for is in the roster until the hook `leave` has passed. */
export const isInRoster = (world: World, workload: string, slot: string): boolean =>
  world.get(rosters, workload)?.row.peers.some((peer) => String(peer.slot) === slot && peer.membership !== "outside") === true;
