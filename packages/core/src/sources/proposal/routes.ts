/** The routes of proposals. Those that make a plan have handlers in the daemon. */
import * as Schema from "effect/Schema";
import { Array as List, NullOr, String as Text, Struct } from "effect/Schema";
import { CopyPlan } from "../../delivery/copies/shapes.ts";
import { reasons, type Reason } from "../../kernel/command.ts";
import { privateField } from "../../kernel/private-fields.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { consentFields, StakesShape } from "../../cluster/consent/commands.ts";
import { Fit } from "../apply/shapes.ts";
import { FileChange, FilePlan, FileRequest } from "../file/routes.ts";
import { ApproveProposal, rejectionFields, RejectProposal, submissionFields, SubmitProposal } from "./commands.ts";
import { ProposedChange } from "./events.ts";
import { proposals, type ProposalRow } from "./state.ts";

const ProposalSummary = Struct({
  id: Text,
  state: Schema.Literals(["open", "approved", "rejected", "expired"]),
  author: Text,
  /** The author's words. Nothing checks them. */
  reason: Text,
  createdAt: Count,
  expires: Count,
  revision: privateField("text", Text),
  changes: List(ProposedChange),
  ended: NullOr(Struct({ by: NullOr(Text), at: Count, reason: Text })),
});
export type ProposalSummary = typeof ProposalSummary.Type;

const ProposedPlan = Struct({
  changes: List(FileChange),
  warnings: List(Text),
  notes: List(Text),
  fit: Fit,
  stakes: Schema.optionalKey(StakesShape),
  questions: CopyPlan.fields.questions,
});
export type ProposedPlan = typeof ProposedPlan.Type;

const ProposalShown = named(
  "Proposal",
  Struct({
    ...ProposalSummary.fields,
    /** Null if it has ended or is stale. */
    plan: NullOr(ProposedPlan),
    /** Why the caller cannot approve an open proposal. */
    refusal: NullOr(Struct({ reason: Schema.Literals(Object.keys(reasons) as Reason[]), message: Text, hint: Text })),
  }),
);
export type ProposalShown = typeof ProposalShown.Type;

export function summariseProposal(id: string, row: ProposalRow): ProposalSummary {
  const { state, author, reason, createdAt, expires, revision, changes } = row;
  return { id, state, author, reason, createdAt, expires, revision, changes, ended: row.state === "open" ? null : row.ended };
}

const params = { id: Text };

export const proposalRoutes = routeGroup("proposals", "Changes that wait for a person's approval.", {
  list: route({
    method: "GET",
    path: "/v1/proposals",
    roles: readers,
    summary: "The open proposals and those that ended in the last week, newest first",
    query: consistency,
    success: named("Proposals", Struct({ index: Count, proposals: List(ProposalSummary) })),
    read(world, { index }) {
      const summaries = Array.from(world.all(proposals), ({ id, row }) => summariseProposal(id, row));
      return { index, proposals: summaries.toSorted((a, b) => b.createdAt - a.createdAt) };
    },
  }),
  get: route({
    method: "GET",
    path: "/v1/proposals/{id}",
    roles: readers,
    summary: "One proposal, with its plan and the data at stake now",
    params,
    success: ProposalShown,
  }),
  submitted: route({
    method: "GET",
    path: "/v1/proposals/{id}/changes",
    roles: readers,
    summary: "The changes of a proposal as they were submitted, also once it has ended or is stale",
    description: "410 `compacted` if the member's log no longer reaches back to the submission.",
    params,
    success: named("ProposalChanges", Struct({ changes: List(FileChange) })),
  }),
  plan: route({
    method: "POST",
    path: "/v1/proposal-plan",
    roles: ["operator", "viewer"],
    summary: "The faults and the plan of one file's text, for somebody who may propose",
    description: "It changes nothing. To propose the plan, send its `objects` to `POST /v1/proposals`.",
    payload: Struct({ name: FileRequest.fields.name, text: FileRequest.fields.text, replace: FileRequest.fields.replace }),
    success: FilePlan,
  }),
  submit: route({
    method: "POST",
    path: "/v1/proposals",
    roles: ["operator", "viewer"],
    summary: "Propose to apply these applications and workloads",
    description: "A viewer needs the right to propose. `answer.id` is the proposal's id.",
    payload: Struct(submissionFields),
    success: Written,
    command: (_world, { payload }) => SubmitProposal.unparsed("new", payload),
  }),
  approve: route({
    method: "POST",
    path: "/v1/proposals/{id}/approve",
    roles: ["operator"],
    summary: "Apply exactly the proposal's plan, or refuse it as stale",
    description: "`confirmVolumes` must have each volume of the plan's `stakes` with `needsConsent`.",
    params,
    payload: Struct(consentFields),
    success: Written,
    command: (_world, { params: { id }, payload }) => ApproveProposal.unparsed(id, payload),
  }),
  reject: route({
    method: "POST",
    path: "/v1/proposals/{id}/reject",
    roles: ["operator", "viewer"],
    summary: "End a proposal without applying it",
    params,
    payload: Struct(rejectionFields),
    success: Written,
    command: (_world, { params: { id }, payload }) => RejectProposal.unparsed(id, payload),
  }),
});
