/** The data that a copy gets: a backup, a snapshot, a snapshot that is taken for it now, or the data of a time. */
import { nothing, reject, type DecideContext, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { explainDoubt } from "../../storage/backup/point-in-time/plan-text.ts";
import { requireReplay } from "../../storage/backup/point-in-time/plan.ts";
import type { VolumeMoment } from "../../storage/backup/point-in-time/shapes.ts";
import { listSiblings } from "../../storage/backup/set-aside.ts";
import { SnapshotApplication } from "../../storage/backup/sets/commands.ts";
import { backupRefusal, nameOf, planTimeOf } from "../../storage/backup/sets/decide.ts";
import { explainUnfit, setIdOf } from "../../storage/backup/sets/jobs.ts";
import { listKnownSets, listMembers, listSnapshotMembers, type Scope } from "../../storage/backup/sets/scope.ts";
import { decideSnapshot, listKnownSnapshots, snapshotRefusal, snapshotRule } from "../../storage/backup/sets/snapshots.ts";
import { catalogOf } from "../../storage/backup/state.ts";
import type { Backup } from "../../storage/job/shapes.ts";
import type { CopyRequest } from "./commands.ts";
import type { CopySource, Filling } from "./events.ts";

export interface SourceData {
  readonly source: CopySource;
  /** The original's volumes that it has, each with its backup if the source is one. */
  readonly parts: ReadonlyMap<string, Backup | null>;
  /** The services that had another number of instances then, with that number. */
  readonly resized: ReadonlyMap<string, number>;
  /** They take the snapshot of the present. */
  readonly events: readonly DomainEvent[];
  /** Of a time: what else the filling of each volume needs. */
  readonly details?: ReadonlyMap<string, Pick<Filling, "replay" | "snapshot" | "node">>;
  readonly warnings?: readonly string[];
}

/** A copy can have fewer instances than the original has now, so a source of another size is no obstacle. */
const sameSize = { resized: new Map<string, number>() };

export function findSourceData(world: World, context: DecideContext, request: CopyRequest, scope: Scope): SourceData | Rejection {
  const { source } = request;
  if (source.kind === "backup") return findBackup(world, scope, source.id);
  if (source.kind === "time") return findTime(world, context, scope, source.at);
  return source.kind === "snapshot" ? findSnapshot(world, scope, source.name) : takePresent(world, context, scope);
}

function findBackup(world: World, scope: Scope, id: string): SourceData | Rejection {
  const known = listKnownSets(world, listMembers(world, scope)).find((each) => each.id === id);
  if (known === undefined) return backupRefusal(world, scope, known, id)!;
  const data = { source: { kind: "backup", id, at: known.at }, parts: known.backups, resized: known.resized } as const;
  return backupRefusal(world, scope, { ...known, ...sameSize }, id) ?? { ...data, events: [] };
}

function findSnapshot(world: World, scope: Scope, name: string): SourceData | Rejection {
  const original = nameOf(world, scope);
  const known = listKnownSnapshots(world, scope).find((each) => each.name === name);
  if (known === undefined)
    return reject("not_found", `${original} has no snapshot ${name}`, `see: aether app snapshot list ${original}`);
  const members = [...known.backups.keys()].map((volume) => ({ volume }));
  const unfit = explainUnfit(world, members);
  if (unfit !== null) return reject("conflict", unfit, `for its backups: aether app backup list ${original}`);
  const data = { source: { kind: "snapshot", name, at: known.at }, parts: toParts(members), resized: known.resized } as const;
  return snapshotRefusal(world, scope, { ...known, ...sameSize }) ?? { ...data, events: [] };
}

function takePresent(world: World, context: DecideContext, scope: Scope): SourceData | Rejection {
  const name = `copy-${setIdOf(context.bits)}`;
  const { members } = listSnapshotMembers(world, scope);
  const source = { kind: "present", name, at: context.at, volumes: members.map(({ volume }) => volume) } as const;
  const data = { source, parts: toParts(members), ...sameSize } as const;
  if (members.length === 0) return { ...data, events: [] };
  const service = scope.service === undefined ? {} : { service: scope.service };
  const taken = snapshotRule.decide(world, SnapshotApplication.of(scope.application, { ...service, snapshot: name }), context);
  return "rejected" in taken ? taken : { ...data, events: taken.events };
}

/** The original is not replaced, so a volume that would keep its present data is copied from a snapshot. */
function findTime(world: World, context: DecideContext, scope: Scope, at: number): SourceData | Rejection {
  const plan = requireReplay(planTimeOf(world, scope, at, context.at), nameOf(world, scope));
  if ("rejected" in plan) return plan;
  const withData = plan.volumes.filter(({ task, doubt }) => task !== null || doubt !== "lost");
  const present = withData.filter(({ task }) => task === null).map(({ volume }) => ({ volume }));
  const name = `copy-${setIdOf(context.bits)}`;
  const command = SnapshotApplication.of(scope.application, { snapshot: name });
  const taken = present.length === 0 ? nothing : decideSnapshot(world, command, context, present);
  if ("rejected" in taken) return taken;

  const cloned = withData.filter(({ task }) => task?.kind !== "restore").map(({ volume }) => volume);
  const findBackupOf = ({ volume, task }: VolumeMoment) =>
    catalogOf(world, volume).backups.find(({ id }) => task?.kind === "restore" && id === task.backup) ?? null;
  return {
    source: { kind: "time", name, at: plan.at, volumes: present.map(({ volume }) => volume) },
    parts: new Map(withData.map((moment) => [moment.volume, findBackupOf(moment)])),
    details: new Map(withData.map((moment) => [moment.volume, describeFilling(world, moment, cloned)])),
    warnings: plan.volumes.flatMap((moment) => explainDoubt(moment) ?? []),
    events: taken.events,
    ...sameSize,
  };
}

function describeFilling(world: World, { volume, task }: VolumeMoment, cloned: readonly string[]) {
  if (task?.kind !== "restore") return task?.kind === "rollback" ? { snapshot: task.name } : {};
  // The volumes of an instance need one node, and a clone stays on the node of its snapshot.
  const node = listSiblings(world, volume).find(({ id }) => cloned.includes(id))?.row.node;
  return { ...(task.replay && { replay: task.replay }), ...(node !== undefined && { node }) };
}

const toParts = (members: readonly { readonly volume: string }[]): SourceData["parts"] =>
  new Map(members.map(({ volume }) => [volume, null]));
