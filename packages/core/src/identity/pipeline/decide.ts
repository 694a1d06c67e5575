/**
 * The rules of trust rules and of jobs' logins. Each token gets a login row of its own, so parallel jobs do not end each other's logins.
 * The row outlasts the token, and so also keeps it from being used again.
 */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { loginName } from "../../kernel/person.ts";
import type { World } from "../../kernel/world.ts";
import { forgottenIssuesMax } from "../login/decide.ts";
import { LoggedIn, type PipelineJob } from "../login/events.ts";
import { logins, type LoginRow } from "../login/state.ts";
import { loginActorRefusal } from "../operator/decide.ts";
import { pickRights } from "../../kernel/access-rights.ts";
import { rightsRefusal, rightsTag } from "../scope/rights.ts";
import { validateClaims } from "./claims.ts";
import { RecordPipelineLogin, RemoveTrustRule, SetTrustRule } from "./commands.ts";
import { TrustRuleRemoved, TrustRuleSet } from "./events.ts";
import { trustRules, type TrustRule } from "./state.ts";
import { endLogins } from "../operator/trust-rules.ts";
import { suspensionRefusal } from "../login/view.ts";

const rulesMax = 100;
/** For each rule, so that a flood of previews keeps out neither a release nor a person. */
export const dailyLoginsMax = 1_000;
/** What the id and the tag of rights leave of a certificate's name. */
const readableCharsMax = 44;

export const noTrustRule = (name: string): Rejection =>
  reject("not_found", `there is no trust rule ${name}`, "an operator lists them: aether operator trust list");

export const pipelineRules = [
  SetTrustRule.decidedBy((world, { id, rule }, context) => {
    const refusal =
      actorRefusal(world, context) ??
      loginActorRefusal(context, "set a trust rule, which would outlast the login") ??
      validateRule(world, rule);
    if (refusal !== null) return refusal;
    const before = world.get(trustRules, id)?.row;
    const set = TrustRuleSet.of(id, { rule, author: context.actor.name });
    // Another operator takes a rule over by setting it as it is, and its jobs go on.
    if (before?.suspension === undefined && isSameJson(before?.rule, rule))
      return { events: before?.author === set.author ? [] : [set], answer: { ended: 0 } };
    if (before === undefined && world.count(trustRules) >= rulesMax)
      return reject("too_many", `the cluster has ${rulesMax} trust rules`, "remove one: aether operator trust remove NAME");
    return withEndedLogins(world, set, context.at);
  }),
  RemoveTrustRule.decidedBy((world, { id }, context) => {
    if (world.get(trustRules, id) === undefined) return noTrustRule(id);
    return actorRefusal(world, context) ?? withEndedLogins(world, TrustRuleRemoved.of(id, {}), context.at);
  }),
  RecordPipelineLogin.decidedBy((world, { id: ruleName, rule, tokenDigest, job, from }, { at }): Decision => {
    if (!isSameJson(world.get(trustRules, ruleName)?.row.rule, rule))
      return reject("conflict", `the trust rule ${ruleName} changed during the login`, "run the job again");
    const suspended = suspensionRefusal(world, ruleName);
    if (suspended !== null) return suspended;
    const id = tokenDigest.slice(0, 10);
    const earlier = world.get(logins, id)?.row;
    if (earlier !== undefined) return repeatLogin(earlier, ruleName, job, at);
    if (world.countBy(logins, "trustRule", ruleName) >= dailyLoginsMax)
      return reject(
        "too_many",
        `${dailyLoginsMax} jobs have used the trust rule ${ruleName} within a day`,
        "wait, or have an operator add a second rule",
      );
    const terms = {
      name: loginName(nameJob(ruleName, job), id, undefined, rightsTag(rule)),
      role: rule.role,
      issue: forgottenIssuesMax(world) + 1,
      // Certificates state whole seconds.
      until: Math.floor((at + rule.lifetimeMs) / 1_000) * 1_000,
    };
    const origin = { account: job.repository || ruleName, group: ruleName, subject: tokenDigest, from, pipeline: job };
    return { events: [LoggedIn.of(id, { ...terms, ...pickRights(rule), ...origin })], answer: terms };
  }),
];

function validateRule(world: World, rule: TrustRule): Rejection | null {
  // An operator of the whole cluster can reach its secret, and so keep access after the certificate has ended.
  if (rule.role === "operator" && rule.scope === undefined)
    return reject(
      "invalid",
      "a trust rule must name the applications that its jobs may change",
      "add --app NAME, or --role viewer",
    );
  return validateClaims(rule) ?? rightsRefusal(world, rule);
}

function withEndedLogins(world: World, change: DomainEvent, at: number): Decision {
  const ended = endLogins(world, change.id, at);
  return { events: [change, ...ended], answer: { ended: ended.length } };
}

/** A job whose answer was lost asks another member with the same key, and gets the same login. */
function repeatLogin({ pipeline, sessions: [session] }: LoginRow, ruleName: string, job: PipelineJob, at: number): Decision {
  if (pipeline?.keyDigest !== job.keyDigest || session?.group !== ruleName || at >= session.until)
    return reject("unauthenticated", "the job's token has been used before", "each login needs a token of its own");
  const { name, role, issue, until } = session;
  return { events: [], answer: { name, role, issue, until } };
}

/** RULE.COMMIT.run-N. Every entry of the log has its author's name, so all that shows an author names the commit and the run. */
function nameJob(ruleName: string, { commit, run }: PipelineJob): string {
  const suffix = (commit && `.${commit.slice(0, 7)}`) + (run && `.run-${run.slice(0, 20)}`);
  return ruleName.slice(0, readableCharsMax - suffix.length) + suffix;
}
