/** The routes of backups and restores. */
import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { consistency, named, wholeNumber, writeHeaders, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { restorations } from "../restoration/state.ts";
import { RecordDrill } from "./commands.ts";
import * as shapes from "./shapes.ts";

const commitParams = { commit: shapes.CommitName };
const diffQuery = {
  to: Schema.optionalKey(Schema.Union([Schema.Literal("now"), shapes.CommitName])),
  /** Limits the diff to things that match one of these patterns, divided by commas: `setting/cpu_*,node/n1`. */
  only: Schema.optionalKey(Schema.String),
  limit: Schema.optionalKey(wholeNumber(1, shapes.thingsLimitMax)),
};

export const backupRoutes = routeGroup("backups", "Backups in git, and restores from them.", {
  list: route({
    method: "GET",
    path: "/v1/backups",
    roles: readers,
    summary: "The commits that there are, newest first, and how backups go",
    query: { limit: Schema.optionalKey(wholeNumber(1, shapes.listLimitMax)) },
    success: shapes.BackupsAnswer,
  }),
  trigger: route({
    method: "POST",
    path: "/v1/backups",
    roles: ["operator"],
    summary: "Back up now",
    description: "Answers when the leader has written and recorded it.",
    payload: shapes.BackupRequest,
    success: shapes.BackupTaken,
  }),
  show: route({
    method: "GET",
    path: "/v1/backups/{commit}",
    roles: readers,
    summary: "One commit: its manifest, and what changed in it",
    params: commitParams,
    success: shapes.BackupAnswer,
  }),
  diff: route({
    method: "GET",
    path: "/v1/backups/{commit}/diff",
    roles: readers,
    summary: "What is different between a commit and another or now",
    description: "As a plan that leads from the commit to the other.",
    params: commitParams,
    query: diffQuery,
    success: shapes.BackupPlan,
  }),
  preview: route({
    method: "GET",
    path: "/v1/backups/{commit}/plan",
    roles: readers,
    summary: "What a restore of this commit would change now",
    params: commitParams,
    success: shapes.RestorePlan,
  }),
  verify: route({
    method: "POST",
    path: "/v1/backups/verify",
    roles: ["operator"],
    summary: "Compute every hash of a commit again, and compare its manifest with the audit chain",
    payload: shapes.VerifyRequest,
    success: shapes.VerifyAnswer,
  }),
  plan: route({
    method: "POST",
    path: "/v1/backups/plan",
    roles: ["operator"],
    summary: "What a restore would change",
    description: "Nothing is written.",
    payload: shapes.PlanRequest,
    success: shapes.RestorePlan,
  }),
  restore: route({
    method: "POST",
    path: "/v1/backups/restore",
    roles: ["operator"],
    summary: "Bring back what was wanted then, in one step",
    description: "`stale` when a `plan` is named and is another by now. The restoration's row shows how far it is.",
    headers: writeHeaders,
    payload: shapes.RestoreRequest,
    success: shapes.RestoreAnswer,
  }),
  push: route({
    method: "POST",
    path: "/v1/backups/push",
    roles: ["operator"],
    summary: "Push to the remote now",
    description: "`force` replaces what the remote has. `append` keeps it, and adds this cluster's commits after it.",
    payload: shapes.PushRequest,
    success: shapes.PushAnswer,
  }),
  drill: route({
    method: "POST",
    path: "/v1/backups/drills",
    roles: ["operator"],
    summary: "Record how a restore drill went",
    payload: shapes.DrillRequest,
    success: Written,
    command: (_world, { clusterName, payload }) => RecordDrill.unparsed(clusterName, payload),
  }),
  restorations: route({
    method: "GET",
    path: "/v1/restorations",
    roles: readers,
    summary: "The newest twenty restores, the newest first",
    query: consistency,
    success: named("Restorations", Schema.Struct({ restorations: Schema.Array(shapes.RestorationSummary) })),
    read: (world) => ({
      restorations: [...world.all(restorations)]
        .toSorted((a, b) => b.index - a.index)
        .map(({ id, at, row: { state, source, things, parts, staged, appliedAt } }) => ({
          id,
          at,
          state,
          source,
          things,
          parts,
          stagedParts: staged.length,
          before: appliedAt === null ? null : appliedAt - 1,
        })),
    }),
  }),
  restoration: route({
    method: "GET",
    path: "/v1/restorations/{id}",
    roles: readers,
    summary: "How far a restore is",
    params: { id: Schema.String },
    success: shapes.RestorationAnswer,
    read: (world, { params: { id } }) => {
      const stored = world.get(restorations, id);
      if (stored === undefined) return reject("not_found", `there is no restoration ${id}`, "the newest twenty are kept");
      return { id, ...stored.row, version: stored.version, index: stored.index, at: stored.at };
    },
  }),
});

export const repositoryRoutes = routeGroup("repository", "The backup repository of one member, as others copy it.", {
  list: route({
    method: "GET",
    path: "/v1/backup/repository",
    roles: ["member", "operator"],
    summary: "The head and the files of this member's repository",
    raw: "application/json",
    success: shapes.RepositoryListing,
  }),
  file: route({
    method: "GET",
    path: "/v1/backup/repository/{file}",
    roles: ["member", "operator"],
    summary: "A pack or its index, as it is on disk",
    raw: "application/octet-stream",
    params: { file: Schema.String },
  }),
});
