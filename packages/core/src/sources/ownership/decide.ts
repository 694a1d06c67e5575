/** What follows when somebody other than its owner changes an object. */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { findSourceOf } from "../git-source/state.ts";
import { kindNamed } from "../object/kinds.ts";
import { idOf, objectText, parseId, type Named } from "../object/object.ts";
import { RemoveOwner } from "./commands.ts";
import { DriftRecorded, OwnerRemoved, OwnerSet } from "./events.ts";
import { ownedRefusal } from "./refusal.ts";
import { ownerships, type OwnershipRow } from "./state.ts";

export const ownershipRules = [
  RemoveOwner.decidedBy((world, { id }, context) => {
    const row = world.get(ownerships, id)?.row;
    if (row === undefined || !sees(context.actor, row.tenant))
      return reject("not_found", `${objectText(parseId(id))} has no owner`, "see: aether fleet owner list");
    return actorRefusal(world, context) ?? { events: [OwnerRemoved.of(id, {})] };
  }),
];

export const tenantOfSpec = ({ kind }: Named, spec: unknown): string | null => kindNamed(kind)?.tenantOf?.(spec) ?? null;

/**
 * The ownership that holds for an object with this spec. A row may outlive its object, whose name another tenant may then take: that tenant
 * must neither be held up by the row nor learn of it.
 */
export function findOwnership(world: World, object: Named, spec: unknown): OwnershipRow | undefined {
  const row = world.get(ownerships, idOf(object))?.row;
  return row?.tenant === tenantOfSpec(object, spec) ? row : undefined;
}

/**
 * The events that go with a change by another than the owner, or its refusal. `spec`: the object's after the change, or before its removal.
 * With `isUrgent` it is never refused.
 */
export function decideDrift(
  world: World,
  object: Named,
  spec: unknown,
  { command, isUrgent = false }: { readonly command: string; readonly isUrgent?: boolean },
): readonly DomainEvent[] | Rejection {
  const id = idOf(object);
  const row = findOwnership(world, object, spec);
  if (row === undefined) return world.get(ownerships, id) === undefined ? [] : [OwnerRemoved.of(id, {})];
  // A git source is suspended so that people can act.
  const isSuspended = findSourceOf(world, row.owner)?.row.suspended != null;
  if (row.onDrift === "record" || isUrgent || isSuspended) return [DriftRecorded.of(id, { command })];
  return ownedRefusal(id, row);
}

/** For an object that another than its owner has renamed: the owner has it under the new name too, with the drift that `events` record. */
export function moveOwnership(world: World, events: readonly DomainEvent[], from: Named, to: Named): readonly DomainEvent[] {
  const row = world.get(ownerships, idOf(from))?.row;
  const drift = events.find(({ type, id }) => type === DriftRecorded.type && id === idOf(from));
  if (row === undefined || drift === undefined || from.name === to.name) return [];
  const { drift: _drift, ...ownership } = row;
  return [OwnerRemoved.of(idOf(from), {}), OwnerSet.of(idOf(to), ownership), { ...drift, id: idOf(to) }];
}
