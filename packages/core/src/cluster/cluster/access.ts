/**
 * Who has access. This is here and not in the domain `identity`, because the rules of every domain import it. A recovered cluster has
 * another id and refuses all earlier certificates, so rows from before a recovery do not count.
 */
import { formatRights, hasRights } from "../../kernel/access-rights.ts";
import { shellWord } from "../../kernel/text/shell-quote.ts";
import { theCluster } from "./state.ts";
import { reject, type Rejection, type DecideContext } from "../../kernel/command.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { loginIdOf, addLine } from "../../kernel/person.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import { signerPolicyOf } from "../../identity/signature/state.ts";
import { operators, type OperatorRow } from "../../identity/operator/state.ts";

/** The last index before the newest recovery. */
export const recoveredAt = (world: World): number =>
  Math.max(0, ...(theCluster(world)?.row.recoveries ?? []).map(({ upTo }) => upTo));

export function operatorOf(world: World, name: string): OperatorRow | undefined {
  const stored = world.get(operators, name);
  return stored !== undefined && stored.index > recoveredAt(world) ? stored.row : undefined;
}

/** The operators on record since the last recovery, sorted by name. */
export function allOperators(world: World): readonly Stored<OperatorRow>[] {
  const since = recoveredAt(world);
  return [...world.all(operators)].filter(({ index }) => index > since).toSorted((a, b) => (a.id < b.id ? -1 : 1));
}

/**
 * Why the certificate of this name and issue is refused at `now`, or null. One that is newer than the row is accepted: the CA signed it
 * after an entry that has not been applied here yet.
 */
export function accessRefusal(name: string, issue: number, row: OperatorRow | undefined, now: number): Rejection | null {
  if (row === undefined || issue > row.issue) return null;
  const refuse = (what: string, hint: string) => reject("unauthenticated", `the certificate of ${name} ${what}`, hint);
  const ask = `ask an operator for a new access file: ${addAgainLine(name, row)}`;
  if (row.revoked !== null) return refuse(`was revoked by ${row.revoked.by}`, ask);
  if (issue < row.issue) return refuse("was replaced by a newer one", "import the newer access file: aether context import FILE");
  return !row.renews && now >= row.until ? refuse("has expired", ask) : null;
}

/** The names of a tenant's people that are not revoked. */
export const peopleOf = (world: World, tenant: string): readonly string[] =>
  world.by(operators, "tenant", tenant).flatMap(({ id }) => (operatorOf(world, id)?.revoked === null ? id : []));

/** Members refuse a person once they have applied the revocation; the leader decides ahead of that. */
export function actorRefusal(world: World, { actor, at }: DecideContext): Rejection | null {
  const row = operatorOf(world, actor.name);
  return row === undefined || row.revoked === null ? null : accessRefusal(actor.name, row.issue, row, at);
}

/**
 * Whether the operator of this name is an admin. Bootstrap's certificates (issue 0, and at first without a row) are: they are signed with
 * the cluster secret, whose holder can do anything anyway. A person who has logged in through an identity provider never is, because an
 * operator may have chosen the provider before there were signers. Nor is a git source, `git:NAME`: whoever can push would be one.
 */
export function isAdmin(world: World, name: string): boolean {
  if (loginIdOf(name) !== undefined || tenantOf({ name }) !== undefined || name.startsWith("git:")) return false;
  const row = operatorOf(world, name);
  return row === undefined || (row.role === "operator" && row.revoked === null && (row.admin ?? row.issue === 0));
}

/** The admins that have a row. */
export const adminNames = (world: World): readonly string[] =>
  allOperators(world).flatMap(({ id }) => (isAdmin(world, id) ? id : []));

/** `act` completes "only an admin may …". */
export function notAdmin(world: World, name: string, act: string): Rejection {
  const admins = adminNames(world).slice(0, 5).join(", ") || "whoever has the cluster secret";
  return reject("forbidden", `only an admin may ${act}, and ${name} is not an admin`, `ask ${admins}`);
}

/** Whether the cluster's signers keep this person from what only admins may do. Without signers every operator may do everything. */
export const isRestricted = (world: World, name: string): boolean => signerPolicyOf(world) !== null && !isAdmin(world, name);

/** The command that gives this access again. Without its flags it would give the whole cluster. */
export function addAgainLine(name: string, row: OperatorRow): string {
  const words = hasRights(row) ? formatRights(row).split(",") : [];
  const flags = words.map((word) => ` --${word.split(":").map(shellWord).join(" ")}`);
  return addLine(name, row.role, row.program, flags.join(""));
}
