/** What an owner has, and its files no longer list. */
import type { DecideContext } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { qualified, sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { readFleetSpec } from "../../metal/fleet-file/kinds.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { applicationKind, renamedAwayServices, undeclaredServices } from "../object/application.ts";
import { fleetKindOf, fromFleetSpec, inPlanOrder } from "../object/kinds.ts";
import { idOf, parseId, type Named } from "../object/object.ts";
import { ownerships } from "./state.ts";
import type { ApplyRequest } from "../apply/commands.ts";
import { asNamedNow } from "../object/renames.ts";

export const isOfFleet = ({ kind }: Named): boolean => fleetKindOf(kind) !== undefined;

/** What `prune` applies to, in the order of the kinds. */
export function findUnlisted(
  world: World,
  { objects }: ApplyRequest,
  owner: string | undefined,
  { actor }: Pick<DecideContext, "actor">,
): readonly Named[] {
  const listed = new Set(objects.flatMap((object) => [object, asNamedNow(world, actor, object)]).map(idOf));
  const owned = world.by(ownerships, "owner", owner ?? "").flatMap(({ id, row }) => (sees(actor, row.tenant) ? parseId(id) : []));
  const ofFleet = () => (tenantOf(actor) === undefined && objects.every(isOfFleet) ? fromFleetSpec(readFleetSpec(world)) : []);
  const all: readonly Named[] = owner === undefined ? ofFleet() : owned;
  return all.filter((object) => !listed.has(idOf(object))).toSorted(inPlanOrder);
}

/** The workloads and services that these files no longer declare, and that run on without `prune`. */
export function listUndeclared(world: World, request: ApplyRequest, actor: Identity): readonly string[] {
  const isApplication = ({ kind }: Named): boolean => kind === applicationKind.kind;
  const blueprints = request.objects.filter((object) => isApplication(object) && object.spec !== undefined);
  // A renamed application may have another owner, or none, and is then not pruned.
  const renamedAway = blueprints.flatMap(({ name, spec }) => renamedAwayServices(world, actor, name, spec));
  if (request.prune === true) return renamedAway;
  const unlisted =
    request.owner === undefined ? [] : findUnlisted(world, request, qualified(request.owner, tenantOf(actor)), { actor });
  return [
    ...renamedAway,
    ...blueprints.flatMap(({ name, spec }) => undeclaredServices(world, actor, name, spec)),
    ...unlisted.filter(isApplication).flatMap(({ name }) => undeclaredServices(world, actor, name)),
    ...unlisted.filter(({ kind }) => kind === workloads.name).map(({ name }) => name),
  ];
}
