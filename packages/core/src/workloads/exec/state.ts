/** The shells, commands and copies that are open in a workload. Those that have ended are in its history. */
import { foreignEvent } from "../../kernel/event.ts";
import type { Table } from "../../kernel/world.ts";
import type { AccessEvent } from "./events.ts";

export interface AccessRow {
  readonly open: readonly { readonly session: string; readonly by: string; readonly member: number; readonly isForward?: true }[];
}

export const accesses: Table<AccessRow> = { name: "access" };

export function evolveAccess(row: AccessRow | undefined, event: AccessEvent): AccessRow | undefined {
  const others = row?.open.filter(({ session }) => session !== event.session) ?? [];
  switch (event.type) {
    case "AccessOpened": {
      const { session, by, member, kind } = event;
      return { open: [...others, { session, by, member, ...(kind === "forward" && { isForward: true as const }) }] };
    }
    case "AccessClosed":
      return others.length === 0 ? undefined : { open: others };
    default:
      throw foreignEvent("access", event);
  }
}
