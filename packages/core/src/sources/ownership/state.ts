/** Who owns an object. The id is the object's KIND/NAME. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table } from "../../kernel/world.ts";
import type { Ownership, OwnershipEvent } from "./events.ts";

export interface OwnershipRow extends Ownership {
  /** The last change by another, until the owner applies the object again. */
  readonly drift: { readonly by: string; readonly at: number; readonly index: number; readonly command: string } | null;
}

export const ownerships: Table<OwnershipRow, "owner" | "drifted"> = {
  name: "ownership",
  indexes: { owner: ({ owner }) => [owner], drifted: ({ owner, drift }) => (drift === null ? [] : [owner]) },
};

export function evolveOwnership(
  row: OwnershipRow | undefined,
  event: OwnershipEvent,
  { actor, at, index }: EventContext,
): OwnershipRow | undefined {
  switch (event.type) {
    case "OwnerSet":
      return { owner: event.owner, tenant: event.tenant, onDrift: event.onDrift, drift: null };
    case "OwnerRemoved":
      return undefined;
    case "DriftRecorded":
      if (row === undefined) throw new Error(`drift of ${event.id}, which has no owner`);
      return { ...row, drift: { by: actor.name, at, index, command: event.command } };
    default:
      throw foreignEvent("ownership", event);
  }
}
