/**
 * Whether a proposal is taken. The right and the size come first, because the leader decides no other command while it plans. The plan is made in
 * the author's name, so that nobody proposes what their scope would not let them apply.
 */
import { hash } from "node:crypto";
import { mayPropose, scopeOf } from "../../identity/scope/rights.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import { isRecord, jsonFault } from "../../kernel/json.ts";
import { dayMs } from "../../kernel/person.ts";
import { mayReadValues } from "../../kernel/private-fields.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { Stored, World } from "../../kernel/world.ts";
import type { Steps } from "../../kernel/steps.ts";
import { issueOf } from "../../maintenance/operation/two-people.ts";
import type { ApplyRequest } from "../apply/commands.ts";
import type { Plan } from "../apply/shapes.ts";
import { asNewValue, mapRequest } from "../object/hidden-values.ts";
import { objectText, type DeclaredObject, type Named } from "../object/object.ts";
import type { SubmitProposal } from "./commands.ts";
import { ProposalForgotten, ProposalSubmitted, proposedChangesMax } from "./events.ts";
import { planProposal } from "./review.ts";
import { dueTimeOf, proposals, type ProposalRow } from "./state.ts";
import { trustRuleOf } from "../../identity/login/state.ts";

export const proposalLimits = {
  /** One of a Friday evening is still there on Monday. */
  lifetimeMs: 3 * dayMs,
  requestBytes: 256 * 1024,
  open: 50,
  openByAuthor: 10,
  /** Each one notifies the receivers, also if it is withdrawn at once. */
  dailyByAuthor: 50,
  rows: 500,
} as const;

/** The other kinds decide where the members send secrets, or which disks are wiped. An operator writes those. */
const proposedKinds = new Set(["application", "workload"]);

export function* decideSubmission(
  registry: Registry,
  world: World,
  command: typeof SubmitProposal.Type,
  context: DecideContext,
): Steps<Decision> {
  const { actor, at, bits } = context;
  const { reason } = command;
  const refusal = proposerRefusal(world, actor) ?? validateSubmission(command.request, reason);
  if (refusal !== null) return refusal;

  const request = { ...command.request, objects: command.request.objects.map(withoutAnswers) };
  const asOperator = { ...context, actor: { ...actor, role: "operator" as const } };
  const planned = yield* planProposal(registry, world, request, asOperator);
  if ("rejected" in planned) return planned;
  // A viewer's proposal is accepted or refused as if each value that it gives were new. Otherwise the answer would confirm a guess.
  const known = mayReadValues(actor)
    ? planned
    : yield* planProposal(registry, world, mapRequest(world, actor, request, asNewValue), asOperator);
  if ("rejected" in known) return known;
  const planRefusal = validatePlan(known.plan) ?? faultRefusal(planned.plan);
  if (planRefusal !== null) return planRefusal;

  const { revision } = planned.plan;
  const issue = issueOf(world, actor.name);
  const all = [...world.all(proposals)];
  // A program that tries again gets its first proposal, and notifies nobody twice.
  // The requests are compared too, since a right guess has the revision of a value that was left hidden.
  const same = all.find(
    ({ row }) =>
      row.state === "open" &&
      row.author === actor.name &&
      row.issue === issue &&
      row.revision === revision &&
      isSameJson(row.request, request),
  );
  if (same !== undefined) return { events: [], answer: { id: same.id } };
  const overLimit = limitRefusal(world, all, context);
  if (overLimit !== null) return overLimit;

  const id = hash("sha256", [bits, at, actor.name, revision].join(" ")).slice(0, 8);
  if (world.get(proposals, id) !== undefined) return reject("conflict", `the id ${id} is taken`, "try again");
  const changes = known.plan.changes.map(({ kind, name, action }) => ({ kind, name, action }));
  const scope = scopeOf(world, actor.name);
  const trustRule = trustRuleOf(world, actor.name);
  const submitted = ProposalSubmitted.of(id, {
    reason,
    expires: at + proposalLimits.lifetimeMs,
    revision,
    issue,
    ...(scope && { scope }),
    ...(trustRule !== undefined && { trustRule }),
    changes,
    request,
  });
  return { events: [submitted, ...makeRoom(all)], answer: { id } };
}

export function proposerRefusal(world: World, caller: Identity): Rejection | null {
  if (mayPropose(world, caller)) return null;
  const hint = "ask an operator for an access file with that right: aether operator add NAME --propose";
  return reject("forbidden", `${caller.role} ${caller.name} may not propose changes`, hint);
}

function validateSubmission(request: ApplyRequest, reason: string): Rejection | null {
  if (reason.trim() === "") return reject("invalid", "a proposal needs a reason", "say what is wrong, and how this helps");
  const expected = jsonFault(request, proposalLimits.requestBytes);
  if (expected !== null) return reject("too_large", `a proposal must be ${expected}`, "propose fewer files at a time");
  if (request.owner?.startsWith("git:") === true)
    return reject("invalid", "the next commit would undo a proposal in a git source's name", "open a pull request instead");
  return kindRefusal(request.objects);
}

const faultRefusal = ({ faults: [fault] }: Plan): Rejection | null =>
  fault === undefined ? null : reject(fault.reason, fault.message, fault.hint);

function validatePlan(plan: Plan): Rejection | null {
  const { faults, changes } = plan;
  if (faults.length > 0) return faultRefusal(plan);
  if (changes.length === 0) return reject("conflict", "the cluster is as the files say", "there is nothing to propose");
  if (changes.length > proposedChangesMax)
    return reject("too_large", `a proposal changes at most ${proposedChangesMax} objects`, "propose fewer files at a time");
  // Pruning removes objects that the request does not name.
  return kindRefusal(changes);
}

function kindRefusal(objects: readonly Named[]): Rejection | null {
  const other = objects.find(({ kind }) => !proposedKinds.has(kind));
  if (other === undefined) return null;
  const message = `a proposal changes only applications and workloads, and not ${objectText(other)}`;
  return reject("invalid", message, "ask an operator to apply that file");
}

/** A blueprint can agree that a copy shares another's data, and no changed key shows that. Without the answers, the approver is warned. */
function withoutAnswers(object: DeclaredObject): DeclaredObject {
  if (object.kind !== "application" || !isRecord(object.spec)) return object;
  const { confirm: _confirm, ...spec } = object.spec;
  return { ...object, spec };
}

function limitRefusal(world: World, all: readonly Stored<ProposalRow>[], { actor, at }: DecideContext): Rejection | null {
  const { open, openByAuthor, dailyByAuthor } = proposalLimits;
  const isOpen = ({ row }: Stored<ProposalRow>): boolean => row.state === "open";
  // Each job of a pipeline has a new name, so the jobs of one trust rule count as one author.
  const rule = trustRuleOf(world, actor.name);
  const own = all.filter(({ row }) => (rule === undefined ? row.author === actor.name : row.trustRule === rule));
  const hint = "end some of them first; see: aether proposal list";
  if (own.filter(isOpen).length >= openByAuthor)
    return reject("conflict", `${actor.name} has ${openByAuthor} open proposals already`, hint);
  if (own.filter(({ row }) => at - row.createdAt < dayMs).length >= dailyByAuthor)
    return reject("conflict", `${actor.name} has made ${dailyByAuthor} proposals within a day`, "try again tomorrow");
  return all.filter(isOpen).length >= open ? reject("conflict", `the cluster has ${open} open proposals already`, hint) : null;
}

function makeRoom(all: readonly Stored<ProposalRow>[]): readonly DomainEvent[] {
  if (all.length < proposalLimits.rows) return [];
  const ended = all.filter(({ row }) => row.state !== "open").toSorted((a, b) => dueTimeOf(a.row) - dueTimeOf(b.row));
  return ended.slice(0, 1).map(({ id }) => ProposalForgotten.of(id, {}));
}
