/** Who owns an object. The id is the object's KIND/NAME. */
import { reject, type Rejection } from "../../kernel/command.ts";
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

export const ownedRefusal = (id: string, { owner }: OwnershipRow): Rejection =>
  reject("conflict", `${id.replace("/", " ")} belongs to the owner ${owner}`, howToChange(id, owner));

function howToChange(id: string, owner: string): string {
  if (owner.startsWith("git:"))
    return `change it by a commit; or first: aether git suspend ${owner.replace(/^git:|@.*/g, "")} --reason TEXT`;
  const what = owner.startsWith("kubernetes/")
    ? "its object in Kubernetes (kubectl get avd -A -o wide)"
    : "it in that owner's files";
  return `change ${what}; or first: aether fleet owner remove ${id}`;
}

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
