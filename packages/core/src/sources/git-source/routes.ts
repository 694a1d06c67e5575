import * as Schema from "effect/Schema";
import { String as Text, Struct } from "effect/Schema";
import { listOf } from "../../kernel/fields.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { sees } from "../../kernel/tenancy.ts";
import { consentFields } from "../../cluster/consent/commands.ts";
import { DeclaredObject } from "../object/object.ts";
import { ApproveGitCommit, RemoveGitSource, ResumeGitSource, SetGitSource, suspendFields, SuspendGitSource } from "./commands.ts";
import { findSource } from "./decide.ts";
import { GitSourceShown, showSource } from "./show.ts";
import { SourceSpec } from "./spec.ts";
import { gitSources } from "./state.ts";

const one = { path: "/v1/git-sources/{name}", params: { name: Text } } as const;
const verb = { ...one, method: "POST", roles: ["operator"], tenants: "own" } as const;

/** `patch` is for `git apply`. `notes`: what it leaves out, or writes differently than the files did. */
const DriftPatch = named("GitDriftPatch", Struct({ commit: Text, patch: Text, notes: Schema.Array(Text) }));
export type DriftPatch = typeof DriftPatch.Type;

export const gitSourceRoutes = routeGroup("git", "Repositories whose commits the cluster applies.", {
  list: route({
    method: "GET",
    path: "/v1/git-sources",
    roles: readers,
    tenants: "own",
    summary: "All git sources",
    query: consistency,
    success: named("GitSources", Struct({ index: Count, sources: Schema.Array(GitSourceShown) })),
    read: (world, { index, caller, now }) => ({
      index,
      sources: [...world.all(gitSources)]
        .filter(({ row }) => sees(caller, row.spec.tenant))
        .toSorted((a, b) => (a.id < b.id ? -1 : 1))
        .map((source) => showSource(world, source, now)),
    }),
  }),
  get: route({
    ...one,
    method: "GET",
    roles: readers,
    tenants: "own",
    summary: "One git source: its commit, its drift and what waits",
    query: consistency,
    success: GitSourceShown,
    etag: true,
    read: (world, { params, caller, now }) => {
      const source = findSource(world, caller, params.name);
      return "rejected" in source ? source : showSource(world, source, now);
    },
  }),
  set: route({
    ...one,
    method: "PUT",
    roles: ["operator"],
    summary: "Add a git source, or replace its settings",
    description: "It works on the caller's access from now on. With `If-Match: 0` it is only added.",
    payload: SourceSpec,
    success: Written,
    command: (_world, { params, payload }) => SetGitSource.unparsed(params.name, { spec: payload }),
  }),
  remove: route({
    ...one,
    method: "DELETE",
    roles: ["operator"],
    summary: "Remove a git source; its objects stay, without an owner",
    success: Written,
    command: (_world, { params }) => RemoveGitSource.unparsed(params.name, {}),
  }),
  suspend: route({
    ...verb,
    path: `${one.path}/suspend`,
    summary: "Apply nothing for now, and let people change its objects",
    payload: Struct(suspendFields),
    success: Written,
    command: (_world, { params, payload }) => SuspendGitSource.unparsed(params.name, payload),
  }),
  resume: route({
    ...verb,
    path: `${one.path}/resume`,
    summary: "Follow the repository again",
    success: Written,
    command: (_world, { params }) => ResumeGitSource.unparsed(params.name, {}),
  }),
  approve: route({
    ...verb,
    path: `${one.path}/approve`,
    summary: "Let the commit that waits be applied, if its plan still has this digest",
    description: "It is refused unless `confirmVolumes` has each id of the source's `waiting.volumes`.",
    payload: Struct({ digest: Text, ...consentFields }),
    success: Written,
    command: (_world, { params, payload }) => ApproveGitCommit.unparsed(params.name, payload),
  }),
  sync: route({
    ...verb,
    roles: ["operator", "member"],
    path: `${one.path}/sync`,
    summary: "Have the leader poll now",
    description:
      "`round` names the poll, and `done` says whether its outcome is in the log. Repeat the request with that `round` to wait on.",
    payload: Struct({ round: Schema.optionalKey(Text) }),
    success: named("GitSync", Struct({ round: Text, done: Schema.Boolean })),
  }),
  patch: route({
    ...one,
    method: "GET",
    roles: ["operator", "member"],
    tenants: "own",
    path: `${one.path}/patch`,
    summary: "What others have changed of its objects, as a patch to the applied commit",
    success: DriftPatch,
  }),
  propose: route({
    ...verb,
    roles: ["operator", "member"],
    path: `${one.path}/patch`,
    summary: "The patch to the applied commit after which its files declare these objects",
    description: "It changes nothing. A `spec` has the form that `GET /v1/objects` gives.",
    payload: Struct({ objects: listOf(DeclaredObject, 100) }),
    bodyBytesMax: 2 ** 20,
    success: DriftPatch,
  }),
});
