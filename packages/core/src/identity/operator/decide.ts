/** The rules of access. Nobody revokes their own, and a revoked operator revokes nobody: so one operator is always left. */
import { reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { tenants } from "../../workloads/tenant/state.ts";
import * as commands from "./commands.ts";
import {
  CertificateRecorded,
  OperatorAdded,
  OperatorDemoted,
  OperatorMarkedAsProgram,
  OperatorPromoted,
  OperatorRevoked,
  OperatorRightsSet,
} from "./events.ts";
import { dayMs, loginIdOf, personDays } from "../../kernel/person.ts";
import { operators, operatorsMax } from "./state.ts";
import { revokeTokensMadeBy } from "./tokens.ts";
import {
  accessRefusal,
  allOperators,
  operatorOf,
  actorRefusal,
  isAdmin,
  notAdmin,
  addAgainLine,
} from "../../cluster/cluster/access.ts";
import { hasRights, pickRights } from "../../kernel/access-rights.ts";
import { rightsRefusal } from "../scope/rights.ts";
import { suspendTrustRules } from "./trust-rules.ts";

/** Answers with the `issue` that the certificate is to carry. */
export function decideAdd(world: World, command: typeof commands.AddOperator.Type, context: DecideContext): Decision {
  const { id, role, days, program } = command;
  const refused =
    actorRefusal(world, context) ??
    loginActorRefusal(context, "issue access files") ??
    tenantRefusal(world, id) ??
    rightsRefusal(world, { ...command, tenant: tenantOf({ name: id }) }) ??
    limitRefusal(world, id);
  if (refused !== null) return refused;
  if (id === context.actor.name)
    return reject("conflict", `${id} is your own name`, "for another computer of yours: aether context export");
  const row = operatorOf(world, id);
  if (row !== undefined && row.revoked === null && context.at < row.until) {
    return reject("conflict", `${id} has access already, as ${row.role}`, `to replace it, first: aether operator revoke ${id}`);
  }
  const issue = (row?.issue ?? 0) + 1;
  const until = context.at + (days ?? personDays) * dayMs;
  const added = OperatorAdded.of(id, { role, issue, until, renews: days === undefined });
  const marked = program === true ? [OperatorMarkedAsProgram.of(id, {})] : [];
  const rights = hasRights(command) ? [OperatorRightsSet.of(id, pickRights(command))] : [];
  return { events: [added, ...marked, ...rights], answer: { issue } };
}

/** Records the end of a certificate that is being renewed, or of one from bootstrap, which has issue 0 and at first no row. */
export function decideRecord(
  world: World,
  { id, role, issue, until }: typeof commands.RecordCertificate.Type,
  context: DecideContext,
): Decision {
  const forbidden = loginActorRefusal(context, "record certificates");
  if (forbidden !== null) return forbidden;
  const row = operatorOf(world, id);
  const refused = accessRefusal(id, issue, row, context.at) ?? tenantRefusal(world, id);
  if (refused !== null) return { ...refused, reason: "conflict" };
  const isOtherRole = row !== undefined && row.role !== role;
  if (issue !== (row?.issue ?? 0) || isOtherRole)
    return reject("conflict", `no certificate number ${issue} was issued to ${role} ${id}`, "see aether operator list");
  if (row?.renews === false) {
    const hint = `an operator can replace it: aether operator revoke ${id}, then ${addAgainLine(id, row)}`;
    return reject("conflict", `the certificate of ${id} was issued for a fixed time`, hint);
  }
  if (row !== undefined && until <= row.until) return { events: [] };
  return limitRefusal(world, id) ?? { events: [CertificateRecorded.of(id, { role, issue, until })] };
}

export function decideRevoke(
  world: World,
  { id, reason = "" }: typeof commands.RevokeOperator.Type,
  context: DecideContext,
): Decision {
  if (id === context.actor.name)
    return reject("conflict", `you are ${id}, and cannot revoke your own access`, "ask another operator to do it");
  const row = operatorOf(world, id);
  if (row === undefined) return reject("not_found", `there is no operator ${id}`, "aether operator list shows the names");
  // A login ends, and may not add operators. So whoever came by one must leave an operator with an access file.
  if (loginIdOf(context.actor.name) !== undefined && isLastOperator(world, id, context.at))
    return reject("conflict", `${id} is the last operator who needs no login`, `${id} can add another: aether operator add NAME`);
  // The tokens that this person has made are revoked too, even if the person was revoked before.
  const { events, answer } = revokeTokensMadeBy(world, [id], context.at);
  const revoked = row.revoked === null ? [OperatorRevoked.of(id, { reason })] : [];
  const suspended = suspendTrustRules(world, { reason: `its author ${id} was revoked`, author: id, at: context.at });
  return actorRefusal(world, context) ?? { events: [...revoked, ...events, ...suspended], ...(events.length > 0 && { answer }) };
}

/** Nobody demotes their own name, so that an admin is always left. */
function decideAdmin(world: World, { id, admin }: typeof commands.SetAdmin.Type, { actor, at }: DecideContext): Decision {
  if (!isAdmin(world, actor.name)) return notAdmin(world, actor.name, `${admin ? "promote" : "demote"} somebody`);
  const row = operatorOf(world, id);
  if (row === undefined) return reject("not_found", `there is no operator ${id}`, "aether operator list shows the names");
  if (isAdmin(world, id) === admin) return { events: [] };
  if (id === actor.name) return reject("conflict", `you are ${id}, and cannot demote yourself`, "ask another admin to do it");
  if (!admin) return { events: [OperatorDemoted.of(id, {})] };
  return operatesCluster({ id, row }, at)
    ? { events: [OperatorPromoted.of(id, {})] }
    : reject("conflict", `${id} is no operator of the whole cluster with valid access`, "see: aether operator list");
}

/** An operator of the whole cluster, and not of one tenant or some applications, whose access is valid. */
const operatesCluster = ({ id, row }: Pick<ReturnType<typeof allOperators>[number], "id" | "row">, at: number): boolean =>
  row.role === "operator" &&
  row.revoked === null &&
  at < row.until &&
  row.scope === undefined &&
  tenantOf({ name: id }) === undefined;

function isLastOperator(world: World, name: string, at: number): boolean {
  const left = allOperators(world).filter((one) => operatesCluster(one, at));
  return left.length === 1 && left[0]?.id === name;
}

/** Refuses an actor who came by `aether login`. Use it for actions that would let them keep access after the login ends. */
export function loginActorRefusal({ actor }: DecideContext, act: string): Rejection | null {
  if (loginIdOf(actor.name) === undefined) return null;
  return reject("forbidden", `${actor.name} came by aether login, and may not ${act}`, "ask an operator who has an access file");
}

/** Refuses the name of a tenant's person if that tenant does not exist. */
function tenantRefusal(world: World, name: string): Rejection | null {
  const tenant = tenantOf({ name });
  if (tenant === undefined || world.get(tenants, tenant) !== undefined) return null;
  return reject("not_found", `there is no tenant ${tenant}`, `to create it: aether tenant set ${tenant}`);
}

function limitRefusal(world: World, id: string): Rejection | null {
  if (world.count(operators) < operatorsMax || world.get(operators, id) !== undefined) return null;
  return reject("too_many", `${operatorsMax} names are on record`, "use a revoked or expired name again: aether operator list");
}

export const operatorRules = [
  commands.AddOperator.decidedBy(decideAdd),
  commands.RecordCertificate.decidedBy(decideRecord),
  commands.RevokeOperator.decidedBy(decideRevoke),
  commands.SetAdmin.decidedBy(decideAdmin),
];
