/** The data that a copy gets: a backup, a snapshot, or a snapshot that is taken for it now. */
import { reject, type DecideContext, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { SnapshotApplication } from "../../storage/backup/sets/commands.ts";
import { backupRefusal, nameOf } from "../../storage/backup/sets/decide.ts";
import { explainUnfit, setIdOf } from "../../storage/backup/sets/jobs.ts";
import { listKnownSets, listMembers, listSnapshotMembers, type Scope } from "../../storage/backup/sets/scope.ts";
import { listKnownSnapshots, snapshotRefusal, snapshotRule } from "../../storage/backup/sets/snapshots.ts";
import type { Backup } from "../../storage/job/shapes.ts";
import type { CopyRequest } from "./commands.ts";
import type { CopySource } from "./events.ts";

export interface SourceData {
  readonly source: CopySource;
  /** The original's volumes that it has, each with its backup if the source is one. */
  readonly parts: ReadonlyMap<string, Backup | null>;
  /** The services that had another number of instances then, with that number. */
  readonly resized: ReadonlyMap<string, number>;
  /** They take the snapshot of the present. */
  readonly events: readonly DomainEvent[];
}

/** A copy can have fewer instances than the original has now, so a source of another size is no obstacle. */
const sameSize = { resized: new Map<string, number>() };

export function findSourceData(world: World, context: DecideContext, request: CopyRequest, scope: Scope): SourceData | Rejection {
  const { source } = request;
  if (source.kind === "backup") return findBackup(world, scope, source.id);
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

const toParts = (members: readonly { readonly volume: string }[]): SourceData["parts"] =>
  new Map(members.map(({ volume }) => [volume, null]));
