import * as Schema from "effect/Schema";
import { consistency, Count, listQuery, named, nextPage, Written, writtenWith } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { sees } from "../../kernel/tenancy.ts";
import { CancelVolumeJob, requestFields, RequestVolumeJob } from "../job/commands.ts";
import { volumeJobs } from "../job/state.ts";
import { volumes } from "../volume/state.ts";
import { noJob } from "./decide.ts";
import { findNewest } from "./newest.ts";
import { offerTime, planTime } from "./point-in-time/plan.ts";
import { timeQuery } from "./point-in-time/shapes.ts";
import { listUsableBackups, showLog } from "./point-in-time/window.ts";
import { planRestore } from "./replaced-data.ts";
import { scopeOfVolume } from "./sets/scope.ts";
import { CatalogShown, JobShown } from "./shapes.ts";
import { momentOf } from "./newest.ts";
import { showBackup, showCatalog, showJob } from "./show.ts";
import { catalogOf, catalogs } from "./state.ts";
import { declarationOf, maySeeVolume } from "./target.ts";
import { noVolume } from "../../workloads/tenant/tenant-visibility.ts";
import { listSetAside, listUndos } from "./set-aside.ts";

const read = { method: "GET", roles: readers, tenants: "own" } as const;
const write = { method: "POST", roles: ["operator"], tenants: "own", success: Written } as const;
const params = { id: Schema.String };

export const volumeBackupRoutes = routeGroup("volumeBackups", "Snapshots, backups and restores of volumes.", {
  list: route({
    ...read,
    path: "/v1/volume-backups",
    summary: "What the cluster knows of each volume's backups and snapshots",
    description: "Of the backups, only the newest.",
    query: listQuery,
    success: named("VolumeBackupsList", Schema.Struct({ index: Count, volumes: Schema.Array(CatalogShown), ...nextPage })),
    list: {
      name: "volumes",
      tables: [volumes, catalogs],
      show: (_rows, id, { caller, now }, world): CatalogShown | undefined => {
        const shown = maySeeVolume(world, caller, id) ? showCatalog(world, id) : undefined;
        if (shown === undefined) return undefined;
        const newest = findNewest(shown.backups);
        const log = shown.hasCurrentLog === true ? undefined : showLog(world, id, now);
        return { ...shown, backups: newest === undefined ? shown.backups.slice(-1) : [newest], ...(log && { log }) };
      },
    },
  }),
  get: route({
    ...read,
    path: "/v1/volume-backups/{id}",
    summary: "One volume's backups and snapshots",
    description: "Also of a volume that is removed, or only declared. A job of the kind `list` reads the repository again.",
    params,
    query: { ...consistency, ...timeQuery },
    success: CatalogShown,
    read: (world, { params: { id }, query: { time }, caller, now }) => {
      if (!maySeeVolume(world, caller, id) || !(world.get(volumes, id) ?? declarationOf(world, id))) return noVolume(id);
      const backupAt = listUsableBackups(world, id)
        .map(momentOf)
        .findLast((at) => at <= (time ?? 0));
      const timePlan = time === undefined ? undefined : offerTime(world, (at) => planTime(world, [id], at, now), time, backupAt);
      if (timePlan !== undefined && "rejected" in timePlan) return timePlan;
      const log = showLog(world, id, now);
      const restorePlan = planRestore(world, id);
      const undo = listUndos(world, id).at(-1);
      const { foreign = [] } = catalogOf(world, id);
      return {
        ...showCatalog(world, id),
        setAside: listSetAside(world, id),
        ...(foreign.length > 0 && { foreign: foreign.map(showBackup) }),
        ...(undo && { undo }),
        ...(restorePlan && { restorePlan }),
        ...(log && { log }),
        ...(timePlan && { timePlan }),
      };
    },
  }),
  checkRepository: route({
    method: "POST",
    path: "/v1/volume-backup-repository/check",
    roles: ["operator"],
    summary: "Try the repository of [volume_backup]",
    description:
      "This member writes and deletes a file on a server. Of a folder, the agents say whether they can write to it. " +
      "`checkedBy` names the nodes that have met the fault, or else those that have tried. It is null if none could: " +
      "for lack of the keys, or of `sftp` on the member `lacksSftp`.",
    success: named(
      "RepositoryCheck",
      Schema.Struct({
        checkedBy: Schema.NullOr(Schema.String),
        fault: Schema.NullOr(Schema.String),
        lacksSftp: Schema.optionalKey(Schema.String),
      }),
    ),
  }),
  request: route({
    ...write,
    path: "/v1/volumes/{id}/jobs",
    summary: "Ask for a snapshot, backup, verification or restore",
    success: writtenWith({ job: Schema.String }),
    description:
      "`answer.job` is the new job's id. A restore is refused if its plan had `staysOn`, `plannedVolumes` repeats that, " +
      "and the volume is available again.",
    params,
    payload: Schema.Struct(requestFields),
    command: (_world, request) => RequestVolumeJob.unparsed(request.params.id, request.payload),
  }),
  jobs: route({
    ...read,
    path: "/v1/volume-jobs",
    summary: "The jobs on volumes that are open, and the last that have ended",
    description: "With `application`, only those on its volumes.",
    query: { ...listQuery, application: Schema.optionalKey(Schema.String) },
    success: named("VolumeJobs", Schema.Struct({ index: Count, jobs: Schema.Array(JobShown), ...nextPage })),
    list: {
      name: "jobs",
      tables: [volumeJobs],
      show: (rows, id, { caller, query: { application } }, world): JobShown | undefined => {
        const job = rows.get(volumeJobs, id);
        if (job === undefined || !sees(caller, job.row.tenant)) return undefined;
        const isAskedFor = application === undefined || scopeOfVolume(world, job.row.volume)?.application === application;
        return isAskedFor ? showJob(world, job) : undefined;
      },
    },
  }),
  job: route({
    ...read,
    path: "/v1/volume-jobs/{id}",
    summary: "One job on a volume",
    params,
    query: consistency,
    success: JobShown,
    read: (world, { params: { id }, caller }) => {
      const job = world.get(volumeJobs, id);
      return job !== undefined && sees(caller, job.row.tenant) ? showJob(world, job) : noJob(id);
    },
  }),
  cancel: route({
    ...write,
    path: "/v1/volume-jobs/{id}/cancel",
    summary: "Cancel a job on a volume",
    params,
    command: (_world, request) => CancelVolumeJob.unparsed(request.params.id, {}),
  }),
});
