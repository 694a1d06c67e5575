/** Who sees a proposal, who may approve it, and whether its plan still holds. The rules and the routes both ask here. */
import { operatorOf } from "../../cluster/cluster/access.ts";
import { reject, type DecideContext, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { loginIdOf } from "../../kernel/person.ts";
import type { World } from "../../kernel/world.ts";
import { issueOf, personOf, userNameOf } from "../../maintenance/operation/two-people.ts";
import { worldFor } from "../../workloads/scope/confined-world.ts";
import type { Plan } from "../apply/shapes.ts";
import { proposals, type OpenProposal, type ProposalRow } from "./state.ts";
import { OperatorAdded, OperatorRightsSet } from "../../identity/operator/events.ts";
import { DraftWorld } from "../../kernel/draft-world.ts";
import type { Registry } from "../../kernel/registry.ts";
import { finish, type Steps } from "../../kernel/steps.ts";
import type { ApplyRequest } from "../apply/commands.ts";
import { planObjects } from "../apply/plan.ts";
import { keepHidden, mapRequest } from "../object/hidden-values.ts";

export function findProposal(world: World, caller: Identity, id: string): ProposalRow | Rejection {
  const row = worldFor(world, caller).get(proposals, id)?.row;
  if (row !== undefined) return row;
  return reject("not_found", `there is no proposal ${id.slice(0, 64)}`, "see: aether proposal list --all");
}

/** It opens no secret: author and approver must get the same plan, whichever secrets each of them may compare. */
export const planProposal = (registry: Registry, world: World, request: ApplyRequest, context: DecideContext) =>
  planObjects(registry, world, mapRequest(world, context.actor, request, keepHidden), { ...context, unseal: undefined });

/** Null if the caller is a person who may end the proposals of others. */
export function reviewerRefusal(world: World, id: string, { name, role }: Identity): Rejection | null {
  if (role !== "operator")
    return reject("forbidden", `only an operator decides on a proposal, and ${name} is none`, askAnother(id));
  if (personOf(world, name) !== null) return null;
  return reject("forbidden", `only a person decides on a proposal, and ${name} counts as a program`, askAnother(id));
}

export function approverRefusal(world: World, id: string, { author, issue }: ProposalRow, caller: Identity): Rejection | null {
  // A key is revoked when it may be in the wrong hands, so the name on the proposal is no longer to be trusted.
  if (operatorOf(world, author)?.revoked || issueOf(world, author) !== issue)
    return reject(
      "conflict",
      `the access with which ${author} made proposal ${id} has been revoked or replaced`,
      `aether proposal reject ${id}`,
    );
  if (!isAuthor(world, caller.name, author)) return reviewerRefusal(world, id, caller);
  const who = caller.name === author ? "is its author" : `counts as the same person as its author ${author}`;
  return reject("forbidden", `proposal ${id} needs another person's approval, and ${caller.name} ${who}`, askAnother(id));
}

/** Unlike with two approvals, whoever has issued the author's access file is not the author: people approve what their assistants propose. */
function isAuthor(world: World, name: string, author: string): boolean {
  const person = personOf(world, name) ?? name;
  if (name === author) return true;
  const logins = [person, author].map(loginIdOf);
  return logins.includes(undefined) ? userNameOf(person) === userNameOf(author) : logins[0] === logins[1];
}

/** `plan` is what the proposal's request would do now, in the caller's name. */
export function planRefusal(id: string, { revision }: ProposalRow, plan: Plan): Rejection | null {
  const [fault] = plan.faults;
  if (fault?.reason === "forbidden") return reject(fault.reason, fault.message, fault.hint);
  if (fault === undefined && plan.revision === revision) return null;
  return stale(id, fault?.message ?? "its objects have changed since it was made");
}

/** Whether its plan has changed, for an approver with all rights. */
export function isStale(registry: Registry, world: World, id: string, row: OpenProposal, at: number): boolean {
  const context = { actor: { name: "", role: "operator" }, at, bits: "0".repeat(32), authorScope: row.scope } as const;
  const planned = finish(planProposal(registry, world, row.request, context));
  return !("rejected" in planned) && planRefusal(id, row, planned.plan)?.reason === "stale";
}

/**
 * A secret, host or volume may have become another application's since the submission, with no change to the plan. The author's login may
 * have ended, so a stand-in with the same scope plans on a draft.
 */
export function* authorScopeRefusal(
  registry: Registry,
  world: World,
  id: string,
  { scope, request }: OpenProposal,
  at: number,
): Steps<Rejection | null> {
  if (scope === undefined) return null;
  const actor: Identity = { name: `author-of-${id}`, role: "operator" };
  const context = { actor, at, bits: "0".repeat(32) };
  const draft = new DraftWorld(world, registry, context);
  draft.apply([
    OperatorAdded.of(actor.name, { role: "operator", issue: 1, until: at, renews: true }),
    OperatorRightsSet.of(actor.name, { scope }),
  ]);
  const planned = yield* planProposal(registry, draft, request, context);
  const fault = "rejected" in planned ? planned : planned.plan.faults[0];
  return fault === undefined ? null : stale(id, `its author would now be told "${fault.message}"`);
}

const stale = (id: string, cause: string): Rejection =>
  reject("stale", `proposal ${id} is stale: ${cause}`, `ask for a new one, and end this: aether proposal reject ${id}`);

const askAnother = (id: string): string => `ask a person who may deploy this to run: aether proposal approve ${id}`;
