/**
 * The routes of operations as clients know them. `serveOperations` in show.ts adds the `read` functions, which need the kinds of operation.
 */
import * as Schema from "effect/Schema";
import { consistency, Count, named, wholeNumber, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import * as commands from "./commands.ts";
import { operationEnds } from "./events.ts";
import { Policy } from "./policy.ts";
import { targetsMax } from "../../metal/pace/fields.ts";
import { targetStates } from "./state.ts";
import { privateField, PublicJson } from "../../kernel/private-fields.ts";

const Text = Schema.String;
const MaybeTime = Schema.NullOr(Count);
const Counts = Schema.Record(Schema.Literals(targetStates), Count);

const summary = {
  id: Text,
  kind: Text,
  title: Text,
  /** `stopping`: no further target begins, and those that were changed go on. */
  state: Schema.Literals(["unapproved", "running", "paused", "stopping", ...operationEnds]),
  /** Why it has stopped. */
  why: Text,
  reason: Text,
  requested: Schema.Struct({ index: Count, at: Count, by: Text }),
  endedAt: MaybeTime,
  total: Count,
  counts: Counts,
};
const OperationSummary = named("OperationSummary", Schema.Struct(summary));
export type OperationSummary = typeof OperationSummary.Type;

const target = {
  node: Text,
  /** From 1. */
  wave: Count,
  state: Schema.Literals(targetStates),
  step: Schema.NullOr(Text),
  /** What it waits for. */
  status: Text,
  /** Why it has failed or was skipped. An active target that has one is on its way back. */
  why: Text,
  /** When its step or state began, and the step's deadline. */
  since: Count,
  until: MaybeTime,
  retries: Count,
  progress: Schema.NullOr(Schema.Struct({ done: Count, total: Count })),
};
const TargetSummary = named("OperationTargetSummary", Schema.Struct(target));
export type TargetSummary = typeof TargetSummary.Type;

const TargetAnswer = named(
  "OperationTarget",
  Schema.Struct({
    ...target,
    params: PublicJson,
    /** What the node has reported, by the name of the step. */
    facts: Schema.Record(Text, PublicJson),
    evidence: Schema.Array(Schema.Struct({ title: Text, text: privateField("text", Text) })),
  }),
);
export type TargetAnswer = typeof TargetAnswer.Type;

const OperationAnswer = named(
  "OperationStatus",
  Schema.Struct({
    ...summary,
    /** Identifies the plan, and an approval must name it. It is empty for a reboot. */
    digest: Text,
    spec: privateField("operationSpec", Schema.Unknown),
    policy: Policy,
    approved: Schema.NullOr(Schema.Struct({ at: Count, by: Text })),
    /** Where two people must approve: those who have. */
    approvals: Schema.optionalKey(Schema.Array(Schema.Struct({ at: Count, by: Text }))),
    /** What each target goes through, in order; it leaves out those that do not apply to it. After `commitPoint` there is no way back. */
    steps: Schema.Array(Text),
    commitPoint: Text,
    /** The steps of a target that has failed after a change. */
    wayBack: Schema.Array(Text),
    /** The wave that runs or soaks, from 1. */
    wave: Count,
    waves: Schema.Array(Schema.Struct({ total: Count, counts: Counts })),
    /** What it waits for besides its targets, until when, and what a person can type. */
    blocker: Schema.NullOr(Schema.Struct({ why: Text, until: MaybeTime, command: Schema.NullOr(Text) })),
    targets: Schema.Array(TargetSummary),
  }),
);
export type OperationAnswer = typeof OperationAnswer.Type;

const params = { id: Text };
const write = { method: "POST", roles: ["operator"], params, success: Written } as const;

export const operationRoutes = routeGroup("operations", "Long work on many nodes: reboots, rollouts, upgrades.", {
  list: route({
    method: "GET",
    path: "/v1/operations",
    roles: readers,
    tenants: "own",
    summary: "The operations that are open or have ended lately, oldest first",
    query: { ...consistency, kind: Schema.optionalKey(Text) },
    success: Schema.Struct({ operations: Schema.Array(OperationSummary) }),
  }),
  get: route({
    method: "GET",
    path: "/v1/operations/{id}",
    roles: readers,
    tenants: "own",
    summary: "One operation, with its waves, its targets and what it waits for",
    description: "With `limit`, targets that have failed or are under way are kept first.",
    params,
    query: { ...consistency, limit: Schema.optionalKey(wholeNumber(0, targetsMax)) },
    success: OperationAnswer,
  }),
  target: route({
    method: "GET",
    path: "/v1/operations/{id}/targets/{node}",
    roles: readers,
    tenants: "own",
    summary: "One target, with what its node has reported",
    description: "Viewers get the titles of `evidence`, and not its text.",
    params: { ...params, node: Text },
    query: consistency,
    success: TargetAnswer,
  }),
  approve: route({
    ...write,
    path: "/v1/operations/{id}/approve",
    summary: "Approve the plan that has this digest",
    payload: Schema.Struct(commands.approveFields),
    command: (_world, request) => commands.ApproveOperation.unparsed(request.params.id, request.payload),
  }),
  pause: route({
    ...write,
    path: "/v1/operations/{id}/pause",
    summary: "Begin no further target until it is resumed",
    payload: Schema.Struct(commands.pauseFields),
    command: (_world, request) => commands.PauseOperation.unparsed(request.params.id, request.payload),
  }),
  resume: route({
    ...write,
    path: "/v1/operations/{id}/resume",
    summary: "Go on after a pause or a failure, skip targets, or change the budget",
    payload: Schema.Struct(commands.resumeFields),
    command: (_world, request) => commands.ResumeOperation.unparsed(request.params.id, request.payload),
  }),
  cancel: route({
    ...write,
    path: "/v1/operations/{id}/cancel",
    tenants: "own",
    summary: "Begin no further target, for good",
    command: (_world, request) => commands.CancelOperation.unparsed(request.params.id, {}),
  }),
});
