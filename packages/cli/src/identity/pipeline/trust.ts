/** `aether operator trust set|list|resume|remove`. */
import { X509Certificate } from "node:crypto";
import { caPin, casIn, issuerIn } from "@aether/node/internal/base/pki/ca-bundle";
import { roleText } from "@aether/core/internal/identity/login/group-roles";
import { audienceOf, lifetimeMsMin, pipelineLifetimeMsMax } from "@aether/core/internal/identity/login/protocol";
import type { TrustRule, TrustRuleRow } from "@aether/core/internal/identity/pipeline/state";
import { isPersonRole } from "@aether/core/internal/kernel/person";
import { counted } from "../../base/terminal/counted.ts";
import { clientOf, once } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, usage, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import { loginLine, readAuthorities } from "../login/oidc.ts";
import { warnOfReach } from "../operator/reach.ts";
import { readRights } from "../operator/rights-flags.ts";
import { readCredentials } from "../../base/context/credentials.ts";

const defaultLifetimeMs = 15 * 60_000;
const branchClaims = new Set(["ref", "ref_path", "ref_protected", "environment", "sub", "workflow_ref"]);

export const set: Run = async (call, shell) => {
  const name = call.arg("name");
  const rule = await parseRule(call);
  return withConnection(call, shell, async (connection) => {
    const { index, answer } = await clientOf(connection.api).trustRules.set(name, once({ body: rule }));
    const warnings = await warnOfReach(connection.api, shell, `each job of the rule ${name}`, rule);
    const { text, ...login } = await describeLogin(connection, name);
    const ended = answer.ended === 0 ? "" : `; ended ${counted(answer.ended, "login")}`;
    printResult(call, shell, { name, index, ...answer, ...login, warnings }, `trust rule ${name} is set${ended}\n${text}`);
    if (!rule.claims.some((claim) => branchClaims.has(claim.name)))
      shell.err("note: the rule names no branch, so everybody who can push to the repository has this access\n");
    return exit.done;
  });
};

export const list: Run = (call, shell) =>
  withConnection(call, shell, async (connection) => {
    const { index, rules } = await clientOf(connection.api).trustRules.list();
    const { text, ...login } = await describeLogin(connection, "NAME");
    const none = "there is no trust rule; see: aether operator trust set --help";
    printResult(
      call,
      shell,
      { index, rules, ...login },
      rules.length === 0 ? none : [...rules.map(formatRule), text].join("\n\n"),
    );
    return exit.done;
  });

export const resume: Run = (call, shell) =>
  withConnection(call, shell, async (connection) => {
    const { api } = connection;
    const { rules } = await clientOf(api).trustRules.list();
    const found = rules.find((each) => each.name === call.arg("name"));
    if (found === undefined)
      throw new Failure(
        exit.notFound,
        `there is no trust rule ${printable(call.arg("name"))}`,
        "see: aether operator trust list",
      );
    const { name, author: _author, suspension: _suspension, ...rule } = found;
    shell.err(`${formatRule(found)}\n`);
    await confirm(shell, "these jobs will have this access in your name", call.switched("yes"));
    const { index } = await clientOf(api).trustRules.set(name, once({ body: rule }));
    const { text, ...login } = await describeLogin(connection, name);
    printResult(call, shell, { name, index, ...login }, `trust rule ${name} is resumed, and you are its author\n${text}`);
    return exit.done;
  });

export const remove: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const name = call.arg("name");
    await confirm(shell, `the jobs of the trust rule ${printable(name)} will lose their access`, call.switched("yes"));
    const { index, answer } = await clientOf(api).trustRules.remove(name, once());
    printResult(
      call,
      shell,
      { name, index, ...answer },
      `removed the trust rule ${name}; ended ${counted(answer.ended, "login")}`,
    );
    return exit.done;
  });

async function parseRule(call: Invocation): Promise<TrustRule> {
  const rights = readRights(call);
  const role = call.text("role") ?? (rights.proposes === true ? "viewer" : "operator");
  if (!isPersonRole(role)) throw usage(`--role ${JSON.stringify(role)} is no role`, "use operator or viewer");
  const lifetimeMs = call.duration("lifetime") ?? defaultLifetimeMs;
  if (lifetimeMs < lifetimeMsMin || lifetimeMs > pipelineLifetimeMsMax)
    throw usage("--lifetime is not from 5s to 1h", "a longer job logs in again");
  const ca = call.text("ca");
  return {
    issuer: call.text("issuer") ?? "",
    ...(ca !== undefined && { ca: await readAuthorities(homePath(ca)) }),
    claims: call.texts("claim").map(parseClaim),
    role,
    ...rights,
    lifetimeMs,
  };
}

function parseClaim(text: string): TrustRule["claims"][number] {
  const [, name, value] = /^([^=]+)=(.+)$/.exec(text) ?? [];
  if (name !== undefined && value !== undefined) return { name, value };
  throw usage(`--claim ${JSON.stringify(text)} is not NAME=VALUE`, "for example --claim ref=refs/heads/main");
}

const formatRule = (rule: TrustRule & Omit<TrustRuleRow, "rule"> & { readonly name: string }): string =>
  [
    rule.name,
    `  issuer   ${printable(rule.issuer)}`,
    ...rule.claims.map(({ name, value }) => `  claim    ${printable(name)}=${printable(value)}`),
    `  access   ${roleText(rule)}, for ${humanDuration(rule.lifetimeMs)}`,
    `  set by   ${printable(rule.author)}`,
    ...(rule.suspension === undefined
      ? []
      : [`  suspended, because ${printable(rule.suspension)}: aether operator trust resume ${rule.name}`]),
  ].join("\n");

/** During a rotation two CAs count. The one that stays has issued this context's certificate, because each command renews that. */
export function chooseAudience({ ca, certificate }: { readonly ca: string; readonly certificate: string }): string {
  return audienceOf(caPin(issuerIn(casIn(ca), new X509Certificate(certificate)) ?? ca));
}

async function describeLogin(connection: Connection, rule: string) {
  const command = `${await loginLine(connection)} --ci --rule ${rule}`;
  const audience = chooseAudience(await readCredentials(connection.context));
  const text =
    `jobs log in with this line, which holds no secret:\n\n  ${command}\n\n` +
    `at GitLab, the job needs the ID token AETHER_ID_TOKEN with the audience ${audience}`;
  return { command, audience, text };
}
