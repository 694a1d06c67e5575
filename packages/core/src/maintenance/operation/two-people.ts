/**
 * Approval by two different people (docs/internals/maintenance.md). The cluster knows names and not people, so it
 * counts as one person all names whose keys one person can hold.
 */
import { allOperators, operatorOf } from "../../cluster/cluster/access.ts";
import { providerOf } from "../../identity/login/provider.ts";
import { isPipeline } from "../../identity/login/state.ts";
import type { OperatorRow } from "../../identity/operator/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { loginIdOf } from "../../kernel/person.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import type { Policy } from "./policy.ts";
import type { OperationRow } from "./state.ts";

/** A revoked admin counts too: the people whom a founder has added stay different people after the founder has left. */
const isAdminRow = (row: OperatorRow | undefined): boolean => row === undefined || (row.admin ?? row.issue === 0);

const isProgram = (world: World, name: string): boolean => operatorOf(world, name)?.program === true || isPipeline(world, name);

/**
 * Who stands behind a name. `operator add` gives the new key to whoever runs it, so a name counts as the person who added it, unless that
 * is an admin. Null for a program of the cluster, whose name has a colon, for a program's access file and the names that it has added, and
 * for names that have added each other in a circle, which would hide that person.
 */
export function personOf(world: World, name: string): string | null {
  if (name.includes(":")) return null;
  const seen = new Set<string>();
  for (let at = name; !seen.has(at);) {
    seen.add(at);
    const row = operatorOf(world, at);
    const adder = row?.addedBy ?? null;
    if (isProgram(world, at) || (adder !== null && isProgram(world, adder))) return null;
    if (adder === null || isAdminRow(row) || isAdminRow(operatorOf(world, adder))) return at;
    at = adder;
  }
  return null;
}

/** A name without the id of its login, and without its tenant. */
export const userNameOf = (name: string): string => name.replace(/[+@].*/, "");

/** Why these two names do not count as two people for this operation, or null. */
function whySamePerson(world: World, first: string, second: string, row: OperationRow): string | null {
  const one = personOf(world, first);
  const other = personOf(world, second);
  if (one === null || other === null) return `no admin stands behind the access of ${one === null ? first : second}`;
  if (one === other) return `${one}, who is no admin, has issued the access file of ${one === second ? first : second}`;
  const firstLogin = loginIdOf(first);
  const secondLogin = loginIdOf(second);
  if (firstLogin !== undefined && secondLogin !== undefined)
    return firstLogin === secondLogin ? "both are logins of one account" : null;
  if (userNameOf(one) === userNameOf(other)) return "both have the same user name";
  // An admin can issue any access. This only keeps one from making the second person because an operation waits for one.
  const isMadeFor = (name: string, by: string): boolean =>
    operatorOf(world, name)?.addedBy === by && issueOf(world, name) !== issueAtRequest(row, name);
  return isMadeFor(other, one) || isMadeFor(one, other) ? "one has issued the other's access since the request" : null;
}

/** Adding a name raises its issue, and a renewal does not. Bootstrap's operator and logins have 0. */
export const issueOf = (world: World, name: string): number => operatorOf(world, name)?.issue ?? 0;

/** The fields of a request that two people must approve. Without `issues`, everybody whom another has added would count as added since. */
export const twoPeopleFields = (world: World, policy: Policy): Required<Pick<OperationRow, "policy" | "issues">> => ({
  policy: { ...policy, approval: true, twoPeople: true },
  issues: allOperators(world).flatMap(({ id, row }) =>
    row.role === "operator" && row.revoked === null ? { name: id, issue: row.issue } : [],
  ),
});

const issueAtRequest = ({ issues = [] }: OperationRow, name: string): number =>
  issues.find((each) => each.name === name)?.issue ?? 0;

/** The first who has approved, if they still have the access with which they did. */
export const approversOf = (world: World, row: OperationRow): readonly string[] =>
  (row.approvals ?? []).slice(0, 1).flatMap(({ by }) => {
    const isReissued = issueOf(world, by) !== (row.firstIssue ?? issueAtRequest(row, by));
    return operatorOf(world, by)?.revoked || isReissued || personOf(world, by) === null ? [] : by;
  });

/** Whoever can read a program's access file could otherwise approve once with it, and once more in their own name. */
export function programRefusal(world: World, id: string, row: OperationRow, name: string): Rejection | null {
  if (!isProgram(world, name)) return null;
  const hint = `approve with your own access: aether operation approve ${id} ${row.digest}`;
  return reject("forbidden", `operation ${id} needs two people, and ${name} is a program`, hint);
}

/** Why `name` cannot be the second who approves, or null. */
export function secondApproverRefusal(world: World, id: string, row: OperationRow, name: string): Rejection | null {
  for (const first of approversOf(world, row)) {
    const why = whySamePerson(world, first, name, row);
    if (why === null) continue;
    return reject(
      "forbidden",
      `operation ${id} needs two people, and ${name} counts as the same person as ${first}: ${why}`,
      `ask an operator whom an admin had added before the request: aether operation approve ${id} ${row.digest}`,
    );
  }
  return null;
}

/** An operation that nobody could approve would hold its nodes until it is cancelled. With a provider of logins, anybody may come. */
export function singleOperatorRefusal(world: World, kind: string): Rejection | null {
  if (providerOf(world) !== undefined) return null;
  const all = allOperators(world).filter(
    ({ id, row }) => row.role === "operator" && row.scope === undefined && tenantOf({ name: id }) === undefined,
  );
  const people = new Set(all.flatMap(({ id, row }) => (row.revoked === null ? (personOf(world, id) ?? []) : [])));
  // Bootstrap's operator has no row at first.
  if (people.size + Number(all.every(({ row }) => row.issue > 0)) >= 2) return null;
  return reject(
    "forbidden",
    `a ${kind} needs the approval of two people, and this cluster has only one operator`,
    "an admin gives a colleague access first: aether operator add NAME",
  );
}
