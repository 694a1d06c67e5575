/** The rules of the provider and of logins. */
import { theCluster } from "../../cluster/cluster/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Decision } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { loginActorRefusal } from "../operator/decide.ts";
import { loginName } from "../../kernel/person.ts";
import { revokeTokensMadeBy } from "../operator/tokens.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { tenants } from "../../workloads/tenant/state.ts";
import { EndLogins, ForgetLogins, RecordLogin, RemoveOidcProvider, SetOidcProvider } from "./commands.ts";
import { LoggedIn, LoginsEnded, LoginsForgotten, OidcProviderRemoved, OidcProviderSet } from "./events.ts";
import { isSameGrant } from "./group-roles.ts";
import { providerOf, type Grant, type OidcProvider } from "./provider.ts";
import { anyTrustRule, loginKeptMs, logins } from "./state.ts";
import { rightsRefusal, rightsTag } from "../scope/rights.ts";

/** Limited so that the events which end the logins of all accounts fit into one entry. */
export const accountsMax = 5_000;

export const oidcRules = [
  SetOidcProvider.decidedBy((world, { id, provider }, context) => {
    const refused = actorRefusal(world, context) ?? loginActorRefusal(context, "change the provider");
    if (refused !== null) return refused;
    const [ungrantable] = provider.grants.flatMap((grant) => rightsRefusal(world, grant) ?? []);
    if (ungrantable !== undefined) return ungrantable;
    const missing = provider.grants.find(
      ({ tenant }) => tenant !== undefined && world.get(tenants, tenant) === undefined,
    )?.tenant;
    if (missing !== undefined)
      return reject("not_found", `there is no tenant ${missing}`, `to create it: aether tenant set ${missing}`);
    const before = providerOf(world);
    if (isSameJson(before, provider)) return { events: [], answer: { ended: 0 } };
    const { events, ended } = endUnless(world, context.at, (grant) => before !== undefined && allows(provider, before, grant));
    return { events: [OidcProviderSet.of(id, { provider }), ...events], answer: { ended } };
  }),
  RemoveOidcProvider.decidedBy((world, { id }, context) => {
    const refused = actorRefusal(world, context) ?? loginActorRefusal(context, "change the provider");
    if (refused !== null) return refused;
    if (providerOf(world) === undefined) return noProvider;
    const { events, ended } = endUnless(world, context.at, () => false);
    return { events: [OidcProviderRemoved.of(id, {}), ...events], answer: { ended } };
  }),
];

export const noProvider = reject(
  "not_found",
  "this cluster has no OIDC provider",
  "an operator sets one: aether operator oidc set --help",
);

const allows = (provider: OidcProvider, from: Pick<OidcProvider, "issuer" | "clientId">, grant: Grant): boolean =>
  provider.issuer === from.issuer &&
  provider.clientId === from.clientId &&
  provider.grants.some((one) => isSameGrant(one, grant));

function endUnless(world: World, at: number, stays: (grant: Grant) => boolean) {
  const events = [...world.all(logins)]
    .filter(({ row }) => row.pipeline === undefined)
    .toSorted((a, b) => (a.id < b.id ? -1 : 1))
    .flatMap(({ id, row }) => {
      const issues = row.sessions.filter((session) => at < session.until && !stays(session)).map(({ issue }) => issue);
      return issues.length === 0 ? [] : [LoginsEnded.of(id, { issues, reason: "its grant was removed" })];
    });
  // Join and image tokens end with the right to make them: an account keeps its tokens only if one of its logins is still an operator's.
  const leaving = events.flatMap(({ id }) => {
    const sessions = world.get(logins, id)?.row.sessions ?? [];
    return sessions.some((session) => session.role === "operator" && session.scope === undefined && stays(session))
      ? []
      : sessions.map(({ name }) => name);
  });
  return {
    events: [...events, ...revokeTokensMadeBy(world, leaving, at).events],
    ended: events.reduce((sum, { issues }) => sum + issues.length, 0),
  };
}

/**
 * No certificate that has outlasted its row has a higher `issue`. That happens only after the log's time has run ahead, and the cluster's
 * row has been written since. Each login takes an entry, so an `issue` is never higher than the index of its entry.
 */
export function forgottenIssuesMax(world: World): number {
  const cluster = theCluster(world);
  if (cluster?.row.timesAhead === undefined) return 0;
  return cluster.index;
}

export const loginRules = [
  RecordLogin.decidedBy((world, command, { at }): Decision => {
    const { id, subject, account, grant, from } = command;
    const provider = providerOf(world);
    const row = world.get(logins, id)?.row;
    if (provider === undefined || !allows(provider, command, grant))
      return reject("conflict", "the provider's settings changed during the login", "run aether login again");
    if (row !== undefined && row.subject !== subject)
      return reject("conflict", `another account has the login id ${id}`, "ask an operator for an access file");
    if (row === undefined && world.count(logins) - world.countBy(logins, "trustRule", anyTrustRule) >= accountsMax)
      return reject("too_many", `${accountsMax} accounts have logged in within a day`, "ask an operator for an access file");
    // Certificates state whole seconds.
    const until = Math.floor((at + provider.lifetimeMs) / 1_000) * 1_000;
    const terms = {
      name: loginName(account, id, grant.tenant, rightsTag(grant)),
      issue: (row?.issue ?? forgottenIssuesMax(world)) + 1,
      until,
    };
    return { events: [LoggedIn.of(id, { account, ...terms, ...grant, subject, from })], answer: { ...terms, role: grant.role } };
  }),
  EndLogins.decidedBy((world, { id, issue, reason = "" }, context) => {
    const row = world.get(logins, id)?.row;
    if (row === undefined) return reject("not_found", `there is no login ${id}`, "aether operator list shows who is logged in");
    // `issue` is the serial number of one of the account's certificates. Without it, all its logins end.
    const issues = row.sessions.map((one) => one.issue).filter((one) => issue === undefined || one === issue);
    const ended = issues.length === 0 ? [] : [LoginsEnded.of(id, { issues, reason })];
    // A logout names its certificate, and revokes nothing else.
    const { events, answer } = revokeTokensMadeBy(
      world,
      issue === undefined ? [loginName(row.account, id), ...row.sessions.map(({ name }) => name)] : [],
      context.at,
    );
    return actorRefusal(world, context) ?? { events: [...ended, ...events], ...(events.length > 0 && { answer }) };
  }),
  ForgetLogins.decidedBy((world, { id }, { at }) => {
    const row = world.get(logins, id)?.row;
    return { events: row !== undefined && at >= row.until + loginKeptMs ? [LoginsForgotten.of(id, {})] : [] };
  }),
];
