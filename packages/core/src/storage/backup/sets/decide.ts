/** Decides people's requests for the backup and the restore of all volumes of an application, or of one of its services. */
import { actorRefusal } from "../../../cluster/cluster/access.ts";
import { deploymentsOf } from "../../../delivery/deployment/state.ts";
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../../kernel/command.ts";
import type { Identity } from "../../../kernel/event.ts";
import { sees } from "../../../kernel/tenancy.ts";
import type { World } from "../../../kernel/world.ts";
import { fullNameOf } from "../../../workloads/names/names.ts";
import { workloadOfVolume } from "../../../workloads/placement/volume-users.ts";
import { slotOf } from "../../../workloads/spec/storage.ts";
import { setVolumesMax } from "../../job/limits.ts";
import type { AgreedVolume, JobTask } from "../../job/shapes.ts";
import { findSetHold, isInStep, isOpen, jobsOfSet, parentOf, replacesData, type VolumeJob } from "../../job/state.ts";
import { volumes } from "../../volume/state.ts";
import { lapsedConsentRefusal } from "../absent-node.ts";
import { cancelJobsInTheWay } from "../decide.ts";
import { planTime, requireReplay } from "../point-in-time/plan.ts";
import { showLog } from "../point-in-time/window.ts";
import { requestRefusal } from "../request-refusals.ts";
import { catalogOf } from "../state.ts";
import { cancelAll, pass } from "./advance.ts";
import { AcceptPartialRestore, BackUpApplication, RestoreApplication } from "./commands.ts";
import { explainUnfit, findHoldOn, listOpenSetJobs, requestBackups, requestJob, setIdOf } from "./jobs.ts";
import {
  listKnownSets,
  listMembers,
  listReplacedBy,
  servicesOf,
  type KnownSet,
  type Member,
  type Scope,
  isCovered,
  listSnapshotMembers,
} from "./scope.ts";
import { undoTaskOf } from "../set-aside.ts";
import { nameOfVolume, titleOfDeployment } from "../../../workloads/names/resolve.ts";
import { listUndoMembers } from "./undo.ts";

type Rule<C> = (world: World, command: C, context: DecideContext, members: readonly Member[]) => Decision;
type ChooseMembers<C> = (world: World, command: C) => readonly Member[];
type ScopedCommand = { readonly id: string; readonly service?: string };

export const backupSetRules = [
  BackUpApplication.decidedBy(withMembers(decideBackup, (world, command) => listMembers(world, scopeOf(command)).members)),
  RestoreApplication.decidedBy(withMembers(decideRestore, listRestored)),
  AcceptPartialRestore.decidedBy(withMembers(decideAcceptance, listAllVolumes)),
];

export const scopeOf = ({ id, service }: ScopedCommand): Scope => ({ application: id, service });
export const nameOf = (world: World, { application, service }: Scope): string =>
  service === undefined ? application : fullNameOf(world, service);

/** Another tenant's application gets the same answer as one that does not exist. */
export function unknownScopeRefusal(world: World, caller: Pick<Identity, "name">, scope: Scope): Rejection | null {
  const all = servicesOf(world, scope);
  if (all.length > 0 && all.every(({ row }) => sees(caller, row.tenant))) return null;
  const what = scope.service === undefined ? "application" : `service ${scope.service} in`;
  return reject("not_found", `there is no ${what} ${scope.application}`, "see: aether app list");
}

export function withMembers<C extends ScopedCommand>(rule: Rule<C>, chooseMembers: ChooseMembers<C>) {
  return (world: World, command: C, context: DecideContext): Decision => {
    const scope = scopeOf(command);
    const refusal = unknownScopeRefusal(world, context.actor, scope) ?? actorRefusal(world, context);
    if (refusal !== null) return refusal;
    const name = nameOf(world, scope);
    const members = chooseMembers(world, command);
    if (members.length > setVolumesMax)
      return reject("too_large", `${name} has more than ${setVolumesMax} volumes`, "name one service at a time");
    if (members.length > 0) return rule(world, command, context, members);
    const { leftOut, unfilled } = listMembers(world, scope);
    const lack = unfilled.some(({ isOfImage }) => isOfImage === true) ? "no volume with data" : "no volume";
    if (leftOut.length === 0) return reject("conflict", `${name} has ${lack}`, "see: aether volume list");
    if (leftOut.some((volume) => isCovered(world, volume)))
      return reject(
        "conflict",
        `the volumes of ${name} are on nodes that are away, or are more than ${setVolumesMax}`,
        "take them one by one; see: aether volume list",
      );
    return reject(
      "conflict",
      `no volume of ${name} has a repository`,
      "add [backup] with repository and password to its blueprint",
    );
  };
}

function decideBackup(world: World, command: ScopedCommand, context: DecideContext, members: readonly Member[]): Decision {
  const name = nameOf(world, scopeOf(command));
  const unfit = explainUnfit(world, members);
  if (unfit !== null)
    return reject(
      "conflict",
      `${name} cannot be backed up as a whole: ${unfit}`,
      "for one volume: aether volume backup create ID",
    );
  const refusal = captureRefusal(world, context, name, members, { kind: "backup" });
  if (refusal !== null) return refusal;
  const id = setIdOf(context.bits);
  const events = requestBackups(world, members, id, null);
  return { events, answer: { id, jobs: events.map((event) => event.id) } };
}

/** Why no backup or snapshot of these volumes can begin now, or null. */
export function captureRefusal(
  world: World,
  context: DecideContext,
  name: string,
  members: readonly Member[],
  task: JobTask,
): Rejection | null {
  const [open] = listOpenSetJobs(world, members);
  if (open !== undefined) return busyRefusal(world, name, open);
  if (findHoldOn(world, members) !== undefined)
    return reject("conflict", `the last restore of ${name} is not complete`, `see: aether app backup list ${name}`);
  return members.flatMap(({ volume }) => requestRefusal(world, context, volume, task) ?? [])[0] ?? null;
}

function busyRefusal(world: World, name: string, { id, row }: VolumeJob): Rejection {
  const hint = `wait, or: aether volume job cancel ${nameOfVolume(world, id)}`;
  if (row.task.kind === "snapshot") return reject("conflict", `a snapshot of ${name} is being taken`, hint);
  const work = replacesData(row.task) ? "restored" : "backed up";
  return reject("conflict", `${name} is being ${work} already`, hint);
}

const findSet = (world: World, command: typeof RestoreApplication.Type): KnownSet | undefined =>
  listKnownSets(world, listMembers(world, scopeOf(command))).find(({ id }) => id === command.backup);

function listRestored(world: World, command: typeof RestoreApplication.Type): readonly Member[] {
  if (command.undo === true)
    return listUndoMembers(world, listSnapshotMembers(world, scopeOf(command)).members, command.backup ?? "");
  if (command.at !== undefined) return listTimeMembers(world, scopeOf(command));
  const { members, unfilled } = listMembers(world, scopeOf(command));
  const known = findSet(world, command);
  return [...listReplacedBy(known, members), ...unfilled.filter(({ volume }) => known?.backups.has(volume) === true)];
}

/** The volume of a job that has not run in this cluster takes part if it has backups. */
function listTimeMembers(world: World, scope: Scope): readonly Member[] {
  const { members, unfilled } = listMembers(world, scope);
  return [...members, ...unfilled.filter(({ volume }) => catalogOf(world, volume).backups.length > 0)];
}

export function planTimeOf(world: World, scope: Scope, at: number, now: number): ReturnType<typeof planTime> {
  const ids = listTimeMembers(world, scope).map(({ volume }) => volume);
  return planTime(world, ids, at, now);
}

function listAllVolumes(world: World, command: ScopedCommand): readonly Member[] {
  const { members, unfilled } = listSnapshotMembers(world, scopeOf(command));
  return [...members, ...unfilled];
}

function decideRestore(
  world: World,
  command: typeof RestoreApplication.Type,
  context: DecideContext,
  members: readonly Member[],
): Decision {
  const { backup, at, undo, toEndOfLog } = command;
  const hasOneSource =
    [at, undo, toEndOfLog].filter((each) => each !== undefined).length <= 1 && (at === undefined) !== (backup === undefined);
  if (!hasOneSource)
    return reject("invalid", "a restore needs one source", "give at, or backup with at most one of undo and toEndOfLog");
  if (backup === undefined) return decideRestoreToTime(world, command, context, members);

  const scope = scopeOf(command);
  const known = findSet(world, command);
  const obstacle = (undo === true ? null : backupRefusal(world, scope, known, backup)) ?? restoreRefusal(world, scope, members);
  if (obstacle !== null) return obstacle;

  const taskOf = (volume: string): JobTask => {
    if (undo === true) return undoTaskOf(world, volume, backup);
    const recovery = toEndOfLog === true ? showLog(world, volume, context.at)?.recovery : undefined;
    if (recovery !== undefined) return { kind: "restore", from: volume, backup: recovery.backup, replay: recovery.replay };
    return { kind: "restore", from: volume, backup: known?.backups.get(volume)?.id ?? "" };
  };
  return requestRestores(world, context, members, taskOf, command.plannedVolumes);
}

/** The users of a volume that keeps its data run on, and connect to the database again, as services without volumes do. */
function decideRestoreToTime(
  world: World,
  command: typeof RestoreApplication.Type,
  context: DecideContext,
  members: readonly Member[],
): Decision {
  const scope = scopeOf(command);
  const plan = requireReplay(planTimeOf(world, scope, command.at ?? 0, context.at), nameOf(world, scope));
  if ("rejected" in plan) return plan;
  const tasks = new Map(plan.volumes.flatMap(({ volume, task }) => (task === null ? [] : [[volume, task] as const])));
  const replaced = members.filter(({ volume }) => tasks.has(volume));
  return (
    restoreRefusal(world, scope, replaced) ??
    requestRestores(world, context, replaced, (volume) => tasks.get(volume)!, command.plannedVolumes)
  );
}

/** The members are chosen again for the request, and the volume of a node that has returned since the plan is then among them. */
function unplannedRefusal(
  world: World,
  members: readonly Member[],
  plannedVolumes: readonly AgreedVolume[] | undefined,
): Rejection | null {
  if (plannedVolumes === undefined) return null;
  const unplanned = members.find(({ volume }) => !plannedVolumes.some((each) => each.volume === volume));
  if (unplanned === undefined) return null;
  return reject(
    "conflict",
    `the restore would now replace ${nameOfVolume(world, unplanned.volume)} too, which its plan did not name; nothing was replaced`,
    "to see the new plan, restore again",
  );
}

export function requestRestores(
  world: World,
  context: DecideContext,
  members: readonly Member[],
  taskOf: (volume: string) => JobTask,
  plannedVolumes: readonly AgreedVolume[] | undefined,
): Decision {
  const ids = members.map(({ volume }) => volume);
  const withoutConsent =
    lapsedConsentRefusal(world, ids, taskOf, plannedVolumes) ?? unplannedRefusal(world, members, plannedVolumes);
  if (withoutConsent !== null) return withoutConsent;
  const [refusal] = members.flatMap(({ volume }) => requestRefusal(world, context, volume, taskOf(volume)) ?? []);
  if (refusal !== undefined) return refusal;

  // The restore passes the queue, and a backup that waits for its other volumes would then wait for it in turn.
  const capturing = listOpenSetJobs(world, members).filter(({ row }) => isInStep(row) && row.set?.passed !== "captured");
  const cancelOrders = cancelJobsInTheWay(world, ids, taskOf);
  const id = setIdOf(context.bits);
  const requests = members.map((member) => requestJob(world, member, { id, inStep: true }, taskOf(member.volume), null));
  return {
    events: [...cancelOrders, ...cancelAll(capturing), ...requests],
    answer: { id, jobs: requests.map((event) => event.id) },
  };
}

/** Why this set cannot be restored into the scope as it is now, or null. */
export function backupRefusal(world: World, scope: Scope, known: KnownSet | undefined, id: string): Rejection | null {
  const name = nameOf(world, scope);
  if (known === undefined)
    return reject("not_found", `no backup ${id} of ${name} is known`, `see: aether app backup list ${name} --refresh`);
  const [missing] = known.missing;
  if (missing !== undefined)
    return reject(
      "conflict",
      `backup ${id} lacks ${nameOfVolume(world, missing)}`,
      `choose a whole one, or name a service: aether app backup list ${name}`,
    );
  return resizedRefusal(world, known, `backup ${id}`);
}

export function resizedRefusal(world: World, known: KnownSet<unknown>, what: string): Rejection | null {
  const [resized] = known.resized;
  if (resized === undefined) return null;
  const [service, instances] = resized;
  const serviceName = fullNameOf(world, service);
  return reject(
    "conflict",
    `${what} is of ${instances} instances of ${serviceName}, which has another number now`,
    `first: aether app stop ${serviceName}, and aether app scale ${serviceName} --instances ${instances}; ` +
      "to restore single volumes instead: aether volume restore VOLUME",
  );
}

/** Why nothing can be restored into the scope now, or null. */
export function restoreRefusal(world: World, scope: Scope, members: readonly Member[]): Rejection | null {
  const name = nameOf(world, scope);
  const restoring = listOpenSetJobs(world, members).find(({ row }) => replacesData(row.task));
  if (restoring !== undefined) return busyRefusal(world, name, restoring);
  // A deployment would take the stopped instances for a failure of its release.
  const [deployment] = servicesOf(world, scope).flatMap(({ id }) => deploymentsOf(world, id, "open"));
  if (deployment !== undefined) {
    const isStopped = servicesOf(world, scope).every(({ row }) => row.isStopped === true);
    const wayOn = isStopped ? `to end it: aether app start ${name}` : "wait for it";
    const hint = `${wayOn}, or: aether deploy rollback ${name}`;
    return reject("conflict", `${titleOfDeployment(world, deployment.id)} is ${deployment.row.state}`, hint);
  }
  return leftoverRefusal(world, members) ?? narrowerRefusal(world, scope, members);
}

/** An instance that is added later would start on this data, which is newer than that of all others. */
function leftoverRefusal(world: World, members: readonly Member[]): Rejection | null {
  const firstOfEach = members.filter(({ volume, owner }) => owner !== undefined && slotOf(volume) === "0");
  for (const { volume, owner } of firstOfEach) {
    const ending = volume.slice(parentOf(volume).length);
    const leftover = world
      .by(volumes, "workload", workloadOfVolume(world, volume))
      .find(
        ({ id, row }) =>
          id.endsWith(ending) && row.wanted === "kept" && row.used && Number(slotOf(id)) >= (owner?.instances ?? 0),
      );
    if (leftover !== undefined)
      return reject(
        "conflict",
        `${nameOfVolume(world, leftover.id)} is left from an instance that was scaled away, and would bring its unrestored data back`,
        `first: aether volume remove ${nameOfVolume(world, leftover.id)}`,
      );
  }
  return null;
}

/** A restore ends the hold of one that has failed part-way, so it must replace all that this one was to replace. */
function narrowerRefusal(world: World, scope: Scope, members: readonly Member[]): Rejection | null {
  const hold = findHoldOn(world, members);
  if (hold === undefined) return null;
  const idsOf = (some: readonly Member[]) => new Set(some.map(({ volume }) => volume));
  const present = idsOf(listSnapshotMembers(world, { application: scope.application }).members);
  const replaced = idsOf(members);
  const other = jobsOfSet(world, hold).find(({ row }) => present.has(row.volume) && !replaced.has(row.volume));
  if (other === undefined) return null;
  const message = `a restore that has failed part-way also had ${nameOfVolume(world, other.row.volume)}`;
  const again = `aether app restore ${scope.application}`;
  const hint = isCovered(world, other.row.volume)
    ? `restore all: ${again}`
    : `restore a snapshot, or first: ${again} --accept-partial`;
  return reject("conflict", message, hint);
}

/** The hold is also found by its workload, since the volume that the restore has failed on may have left the blueprint. */
function decideAcceptance(world: World, command: ScopedCommand, _context: DecideContext, members: readonly Member[]): Decision {
  const holds = members.flatMap(({ volume }) => findSetHold(world, workloadOfVolume(world, volume), [volume]) ?? []);
  const oneOfEachSet = new Map(holds.map((job) => [job.row.requested.index, job]));
  const jobs = [...oneOfEachSet.values()].flatMap((job) => jobsOfSet(world, job));
  const open = jobs.find(({ row }) => isOpen(row));
  if (open !== undefined) return busyRefusal(world, nameOf(world, scopeOf(command)), open);
  return jobs.length === 0 ? nothing : { events: pass(jobs, "ended") };
}
