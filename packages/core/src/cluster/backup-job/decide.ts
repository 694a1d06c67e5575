/** The rules of the backups' row: every request has one receipt, and a repeated report makes no event. */
import { clusters } from "../cluster/state.ts";
import { reject, nothing, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { backupsOf } from "./state.ts";

const nameOf = ({ role, name }: Identity): string => `${role}:${name}`;

function elsewhere(world: World, id: string): Rejection | null {
  if (world.get(clusters, id) !== undefined) return null;
  return reject("not_found", `there is no cluster ${id} here`, "the id of its backups is the cluster's name");
}

/**
 * A person's request is always recorded, because the backup under way may have begun before it. A member's is recorded only when none is
 * open.
 */
export function decideRequest(world: World, command: typeof commands.RequestBackup.Type, { actor }: DecideContext): Decision {
  const wrong = elsewhere(world, command.id);
  if (wrong !== null) return wrong;
  if (actor.role === "member" && backupsOf(world).open !== null) return nothing;
  return { events: [events.BackupRequested.of(command.id, { by: nameOf(actor), cause: command.cause })] };
}

export function decideRecord(world: World, command: typeof commands.RecordBackup.Type): Decision {
  const wrong = elsewhere(world, command.id);
  if (wrong !== null) return wrong;
  const { id, commit, upTo, tookMs, bytes, things, changed, holders, note } = command;
  const { open, last } = backupsOf(world);
  if (last !== null && upTo < last.upTo)
    return reject("conflict", `a backup up to ${last.upTo} is recorded; this one ends at ${upTo}`, "backups only go forward");
  if (last !== null && open === null && last.commit === commit && last.upTo === upTo) return nothing;
  return { events: [events.BackupRecorded.of(id, { commit, upTo, tookMs, bytes, things, changed, holders, note })] };
}

/** A failure with the same reason as the last one is recorded again only if a request is open. */
export function decideFail(world: World, command: typeof commands.FailBackup.Type): Decision {
  const wrong = elsewhere(world, command.id);
  if (wrong !== null) return wrong;
  const { id, why, hint } = command;
  const { open, failed } = backupsOf(world);
  if (open === null && failed?.why === why) return nothing;
  return { events: [events.BackupFailed.of(id, { why, hint })] };
}

export function decidePushed(world: World, command: typeof commands.RecordPush.Type): Decision {
  const wrong = elsewhere(world, command.id);
  if (wrong !== null) return wrong;
  const { id, commit, remote, as = commit } = command;
  const { pushed, pushFailed } = backupsOf(world);
  const known = pushed?.commit === commit && pushed.remote === remote && (pushed.as ?? commit) === as;
  if (pushFailed === null && known) return nothing;
  const event =
    as === commit ? events.BackupPushed.of(id, { commit, remote }) : events.BackupPushedAs.of(id, { commit, remote, as });
  return { events: [event] };
}

export function decidePushFailed(world: World, command: typeof commands.FailPush.Type): Decision {
  const wrong = elsewhere(world, command.id);
  if (wrong !== null) return wrong;
  const { id, commit, remote, why, hint, diverged } = command;
  const { pushFailed } = backupsOf(world);
  if (pushFailed?.why === why && pushFailed.remote === remote && pushFailed.diverged === diverged) return nothing;
  return { events: [events.BackupPushFailed.of(id, { commit, remote, why, hint, ...(diverged && { diverged }) })] };
}

export function decideDrill(world: World, command: typeof commands.RecordDrill.Type, { actor }: DecideContext): Decision {
  const wrong = elsewhere(world, command.id);
  if (wrong !== null) return wrong;
  const { id, commit, sound, things, tookMs, why } = command;
  return { events: [events.BackupDrillRecorded.of(id, { commit, sound, things, tookMs, why, by: nameOf(actor) })] };
}

export const backupRules = [
  commands.RequestBackup.decidedBy(decideRequest),
  commands.RecordBackup.decidedBy(decideRecord),
  commands.RecordArtifactCopies.decidedBy(
    (world, { id, why }) => elsewhere(world, id) ?? { events: [events.BackupArtifactsChecked.of(id, { why })] },
  ),
  commands.FailBackup.decidedBy(decideFail),
  commands.RecordPush.decidedBy(decidePushed),
  commands.FailPush.decidedBy(decidePushFailed),
  commands.RecordDrill.decidedBy(decideDrill),
];
