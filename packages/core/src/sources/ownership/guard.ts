/**
 * Holds every command of a person to the owners. It compares objects before and after the command's events, so it needs no list of
 * commands, and lets pass what no file says: stopping, restarting, scaling, pausing. The cluster's own commands are not looked at.
 */
import { DeployApplication, RevertService } from "../../delivery/application/commands.ts";
import type { DeployPlan } from "../../delivery/application/shapes.ts";
import { RollBackDeployment } from "../../delivery/deployment/commands.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { Command, DecideContext, Decision } from "../../kernel/command.ts";
import { DraftWorld } from "../../kernel/draft-world.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { Table, World } from "../../kernel/world.ts";
import { RestoreVm, RevertVm } from "../../storage/backup/sets/machine/commands.ts";
import { StopWorkload } from "../../workloads/workload/commands.ts";
import { kindNamed, objectKinds } from "../object/kinds.ts";
import { idOf, type Named } from "../object/object.ts";
import { decideDrift, moveOwnership } from "./decide.ts";
import { stopRefusal } from "./kept-running.ts";
import { ownerships } from "./state.ts";
import { ServiceRenamed } from "../../delivery/application/events.ts";
import { services } from "../../delivery/application/state.ts";
import type { Proposal } from "../../kernel/guard.ts";

/** Going back to what worked must not wait for a review. */
const urgent = new Set<string>([RevertService.type, RollBackDeployment.type, RevertVm.type, RestoreVm.type]);

const tables = [...new Set(objectKinds.flatMap((kind) => kind.tables))] as unknown as readonly Table[];

export function guardOwners({ world, command, context, decision, registry }: Proposal): Decision {
  if (context.actor.role !== "operator" || world.count(ownerships) === 0) return decision;
  const futileStop = command.type === StopWorkload.type ? stopRefusal(world, command.id, context.actor.name) : null;
  if (futileStop !== null && decision.events.length > 0) return futileStop;
  const events = [...decision.events];
  const announced = announcedObjects(command, decision.answer).flatMap((object) => {
    const spec = kindNamed(object.kind)?.read(world, object.name);
    return spec === undefined ? [] : { ...object, spec };
  });
  for (const { spec, ...object } of [...announced, ...changedObjects(registry, world, decision.events, context)]) {
    const drift = decideDrift(world, object, spec, { command: command.type, isUrgent: urgent.has(command.type) });
    if ("rejected" in drift) return drift;
    events.push(...drift);
  }
  events.push(...followRename(world, events));
  return command["dryRun"] === true ? decision : { ...decision, events };
}

/** An application's owner follows it to its new name. One command renames at most one application. */
function followRename(world: World, events: readonly DomainEvent[]): readonly DomainEvent[] {
  const renamed = events.find((event): event is typeof ServiceRenamed.Type => event.type === ServiceRenamed.type);
  const former = renamed && world.get(services, renamed.id)?.row.application;
  if (renamed === undefined || former === undefined) return [];
  return moveOwnership(world, events, { kind: "application", name: former }, { kind: "application", name: renamed.application });
}

/** Changes that the command's events do not show: those of a dry run, and the definition that a machine gets with its former disks. */
function announcedObjects({ type, id, dryRun, keepDefinition, template }: Command, answer: unknown): readonly Named[] {
  const bringsDefinition = type === RevertVm.type ? keepDefinition !== true : type === RestoreVm.type && template !== undefined;
  if (bringsDefinition) return [{ kind: "workload", name: id.slice(0, id.indexOf(".")) }];
  if (type !== DeployApplication.type || dryRun !== true) return [];
  const isChanged = (answer as DeployPlan).services.some(({ action }) => action === "release" || action === "amend");
  return isChanged ? [{ kind: "application", name: id }] : [];
}

/** Those that have a row of `ownership`. */
export function changedObjects(registry: Registry, world: World, all: readonly DomainEvent[], context: DecideContext) {
  const nounOf = ({ type }: DomainEvent): string => registry.nounOf(type)?.name ?? "";
  const events = all.filter((event) => tables.some(({ name }) => name === nounOf(event)));
  if (events.length === 0) return [];
  const draft = new DraftWorld(world, registry, context, tables);
  draft.apply(events);
  return objectKinds.flatMap((each) => {
    const names = events
      .filter((event) => each.tables.some(({ name }) => name === nounOf(event)))
      .flatMap((event) =>
        [world, draft].flatMap((rows) => (each.nameOf ? (each.nameOf(rows, nounOf(event), event.id) ?? []) : event.id)),
      );
    return [...new Set(names)].flatMap((name) => {
      if (world.get(ownerships, idOf({ kind: each.kind, name })) === undefined) return [];
      const before = each.read(world, name);
      const after = each.read(draft, name);
      return isSameJson(before, after) ? [] : { kind: each.kind, name, spec: after ?? before };
    });
  });
}
