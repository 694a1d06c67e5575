import * as Schema from "effect/Schema";
import type { Rejection } from "../../../kernel/command.ts";
import { consistency, named, Written, writtenWith } from "../../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../../kernel/route.ts";
import { sees } from "../../../kernel/tenancy.ts";
import type { World } from "../../../kernel/world.ts";
import { jobsOfSet, volumeJobs } from "../../job/state.ts";
import { noJob } from "../decide.ts";
import { findWhole } from "../newest.ts";
import { offerTime } from "../point-in-time/plan.ts";
import { timeQuery } from "../point-in-time/shapes.ts";
import { intersectWindows, showLog } from "../point-in-time/window.ts";
import { planRestore } from "../replaced-data.ts";
import { JobShown } from "../shapes.ts";
import { showBackup, showJob } from "../show.ts";
import { listReplacedBackups } from "../timeline.ts";
import {
  AcceptPartialRestore,
  BackUpApplication,
  RestoreApplication,
  restoreFields,
  scopeFields,
  RevertApplication,
  revertFields,
  SnapshotApplication,
  snapshotFields,
} from "./commands.ts";
import { backupRefusal, planTimeOf, restoreRefusal, unknownScopeRefusal } from "./decide.ts";
import { findHoldOn } from "./jobs.ts";
import { listKnownSets, listMembers, type KnownSet, type Member, type Scope, listSnapshotMembers, servicesOf } from "./scope.ts";
import { SetsShown, type SetShown, SnapshotsShown } from "./shapes.ts";
import { nameManyVolumes, volumeNameField } from "../../../workloads/names/resolve.ts";
import { listDataOwnerNames } from "../../../workloads/names/application-names.ts";
import { listKnownSnapshots, snapshotRefusal } from "./snapshots.ts";
import { findUndo } from "./undo.ts";

const params = { name: Schema.String };
const read = { method: "GET", roles: readers, tenants: "own" } as const;
const write = { method: "POST", roles: ["operator"], tenants: "own", params } as const;
const requested = writtenWith({ id: Schema.String, jobs: Schema.Array(Schema.String) });
const plannedText = "With `plannedVolumes`, the request is refused if it would replace any other volume.";

export const backupSetRoutes = routeGroup("applicationBackups", "Backups and restores of all volumes of an application.", {
  list: route({
    ...read,
    path: "/v1/applications/{name}/backups",
    summary: "The backups of an application, or of its service with the id `service`",
    params,
    query: { ...consistency, ...timeQuery, service: Schema.optionalKey(Schema.String) },
    success: SetsShown,
    read: (world, { params: { name }, query: { service, time }, caller, now }) => {
      const scope = { application: name, service };
      const refusal = unknownScopeRefusal(world, caller, scope);
      if (refusal !== null) return refusal;
      const sets = showSets(world, scope);
      const backupAt = findWhole(sets.backups, undefined, time ?? 0)?.at;
      const timePlan =
        time === undefined ? undefined : offerTime(world, (at) => planTimeOf(world, scope, at, now), time, backupAt);
      if (timePlan !== undefined && "rejected" in timePlan) return timePlan;
      return { ...sets, ...showLogs(world, scope, now), ...(timePlan && { timePlan }) };
    },
  }),
  create: route({
    ...write,
    path: "/v1/applications/{name}/backups",
    summary: "Back up all volumes of an application, or of one service, together",
    description: "`answer.jobs` has a job for each volume.",
    payload: Schema.Struct(scopeFields),
    success: requested,
    command: (_world, request) => BackUpApplication.unparsed(request.params.name, request.payload),
  }),
  restore: route({
    ...write,
    path: "/v1/applications/{name}/restore",
    summary: "Stop the instances, restore all their volumes, and start them",
    description:
      "With `undo`, `backup` is the id of a restore, and the volumes go back to what that has replaced. With `toEndOfLog`, each database " +
      "replays all of its log. `at`, in place of `backup`, carries out the `timePlan` of the list, and is refused for a gap. " +
      plannedText,
    payload: Schema.Struct(restoreFields),
    success: requested,
    command: (_world, request) => RestoreApplication.unparsed(request.params.name, request.payload),
  }),
  accept: route({
    ...write,
    path: "/v1/applications/{name}/restore/accept",
    summary: "Let the instances start although a restore has failed part-way",
    payload: Schema.Struct(scopeFields),
    success: Written,
    command: (_world, request) => AcceptPartialRestore.unparsed(request.params.name, request.payload),
  }),
  snapshots: route({
    ...read,
    path: "/v1/applications/{name}/snapshots",
    summary: "The snapshots of an application, or of its service with the id `service`",
    params,
    query: { ...consistency, service: Schema.optionalKey(Schema.String) },
    success: SnapshotsShown,
    read: (world, { params: { name }, query: { service }, caller }) => {
      const scope = { application: name, service };
      return unknownScopeRefusal(world, caller, scope) ?? showSnapshots(world, scope);
    },
  }),
  snapshot: route({
    ...write,
    path: "/v1/applications/{name}/snapshots",
    summary: "Take a snapshot of all volumes of an application, or of one service, at one moment",
    payload: Schema.Struct(snapshotFields),
    success: requested,
    command: (_world, request) => SnapshotApplication.unparsed(request.params.name, request.payload),
  }),
  revert: route({
    ...write,
    path: "/v1/applications/{name}/revert",
    summary: "Stop the instances, take all their volumes back to a snapshot, and start them",
    description: plannedText,
    payload: Schema.Struct(revertFields),
    success: requested,
    command: (_world, request) => RevertApplication.unparsed(request.params.name, request.payload),
  }),
  jobs: route({
    ...read,
    path: "/v1/volume-jobs/{id}/set",
    summary: "A job on a volume, and those that were requested together with it",
    params: { id: Schema.String },
    query: consistency,
    success: named("VolumeJobSet", Schema.Struct({ jobs: Schema.Array(JobShown) })),
    read: (world, { params: { id }, caller }) => {
      const job = world.get(volumeJobs, id);
      if (job === undefined || !sees(caller, job.row.tenant)) return noJob(id);
      return { jobs: jobsOfSet(world, job).map((each) => showJob(world, each)) };
    },
  }),
});

export function showSets(world: World, scope: Scope): SetsShown {
  const membership = listMembers(world, scope);
  const { members, unfilled, leftOut } = membership;
  const withData = listSnapshotMembers(world, scope).members;
  const hold = findHoldOn(world, [...withData, ...unfilled]);
  const ownNames = listDataOwnerNames(world, scope.application, servicesOf(world, scope)[0]?.row.tenant ?? null);
  const replaced = new Set([...members, ...unfilled].flatMap(({ volume }) => [...listReplacedBackups(world, volume)]));
  return {
    volumes: members.map((member) => showVolume(world, member)),
    ...(unfilled.length > 0 && { unfilled: unfilled.map(({ volume }) => volume) }),
    leftOut,
    ...nameLeftOut(world, leftOut),
    backups: listKnownSets(world, membership).map((known) => showSet(world, scope, known, ownNames, replaced)),
    undo: findUndo(world, withData),
    restoring: hold === undefined ? [] : jobsOfSet(world, hold).map((job) => showJob(world, job)),
    obstacle: showObstacle(restoreRefusal(world, scope, members)),
    checksPlan: true,
  };
}

function showLogs(world: World, scope: Scope, now: number): Pick<SetsShown, "logs" | "window"> {
  const logs = listMembers(world, scope).members.flatMap(({ volume }) => {
    const log = showLog(world, volume, now);
    return log === undefined ? [] : [[volume, { ...log, ...volumeNameField(world, volume) }] as const];
  });
  if (logs.length === 0) return {};
  return { logs: Object.fromEntries(logs), window: intersectWindows(logs.map(([, { window }]) => window)) };
}

function showSet(
  world: World,
  scope: Scope,
  known: KnownSet,
  ownNames: readonly string[],
  replacedBackups: ReadonlySet<string>,
): SetShown {
  const replaced = [...known.backups].flatMap(([volume, backup]) => (replacedBackups.has(backup.id) ? volume : []));
  const { id, missing } = known;
  const backups = Array.from(known.backups.values(), showBackup);
  const isAlone = backups.length === 1 && backups.every((backup) => !["hook", "none"].includes(backup.consistency));
  const madeFor = backups.map(({ set }) => set?.application).find((name) => name !== undefined && !ownNames.includes(name));
  return {
    id,
    at: Math.max(...backups.map(({ at }) => at)),
    ...(madeFor !== undefined && { madeFor }),
    bytes: backups.some(({ bytes }) => bytes === null) ? null : backups.reduce((sum, { bytes }) => sum + (bytes ?? 0), 0),
    oneMoment: isAlone || backups.every(({ set }) => set?.inStep === true),
    volumes: Array.from(known.backups, ([volume, backup]) => ({ volume, backup: backup.id, consistency: backup.consistency })),
    missing,
    ...(replaced.length > 0 && { replaced }),
    obstacle: showObstacle(backupRefusal(world, scope, known, id)),
  };
}

const nameLeftOut = (world: World, leftOut: readonly string[]): Pick<SetsShown, "leftOutNames"> =>
  leftOut.length === 0 ? {} : { leftOutNames: leftOut.map(nameManyVolumes(world)) };

const showObstacle = (refusal: Rejection | null): SetShown["obstacle"] =>
  refusal && { message: refusal.message, hint: refusal.hint ?? "" };

function showVolume(world: World, { volume }: Member): SetsShown["volumes"][number] {
  const restorePlan = planRestore(world, volume);
  return { volume, ...volumeNameField(world, volume), ...(restorePlan && { restorePlan }) };
}

export function showSnapshots(world: World, scope: Scope): SnapshotsShown {
  const { members, leftOut } = listSnapshotMembers(world, scope);
  const snapshots = listKnownSnapshots(world, scope).map((known) => ({
    name: known.name,
    at: known.at,
    volumes: [...known.backups.keys()],
    obstacle: showObstacle(snapshotRefusal(world, scope, known)),
  }));
  return { volumes: members.map((member) => showVolume(world, member)), leftOut, ...nameLeftOut(world, leftOut), snapshots };
}
