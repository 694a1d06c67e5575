/** Who sees a proposal, who may approve it, and whether its plan still holds. The rules and the routes both ask here. */
import { operatorOf } from "../../cluster/cluster/access.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { loginIdOf } from "../../kernel/person.ts";
import type { World } from "../../kernel/world.ts";
import { issueOf, personOf, userNameOf } from "../../maintenance/operation/two-people.ts";
import { worldFor } from "../../workloads/scope/confined-world.ts";
import type { Plan } from "../apply/shapes.ts";
import { proposals, type ProposalRow } from "./state.ts";

export function findProposal(world: World, caller: Identity, id: string): ProposalRow | Rejection {
  const row = worldFor(world, caller).get(proposals, id)?.row;
  if (row !== undefined) return row;
  return reject("not_found", `there is no proposal ${id.slice(0, 64)}`, "see: aether proposal list --all");
}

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
  const cause = fault?.message ?? "its objects have changed since it was made";
  return reject("stale", `proposal ${id} is stale: ${cause}`, `ask for a new one, and end this: aether proposal reject ${id}`);
}

const askAnother = (id: string): string => `ask a person who may deploy this to run: aether proposal approve ${id}`;
