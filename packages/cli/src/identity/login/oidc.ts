/** `aether operator oidc set`, `show`, `check` and `remove`. */
import { callbackPath, dashboardOriginOf } from "@aether/core/internal/identity/dashboard-login/protocol";
import { roleText } from "@aether/core/internal/identity/login/group-roles";
import { lifetimeMsMax, lifetimeMsMin } from "@aether/core/internal/identity/login/protocol";
import { isSecureUrl, type Grant, type OidcProvider } from "@aether/core/internal/identity/login/provider";
import type { Finding } from "@aether/core/internal/identity/login/routes";
import { isPersonRole } from "@aether/core/internal/kernel/person";
import { clientOf, once } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import { readCredentials } from "../../base/context/credentials.ts";
import { changeOperators } from "../operator/record.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import { homePath, readLines } from "../../base/terminal/text-file.ts";
import { certificatesOf, pinsOf } from "./pins.ts";
import { parseRights } from "../operator/rights-flags.ts";
import { warnOfReach } from "../operator/reach.ts";

export const set: Run = async (call, shell) => {
  let provider = await parseProvider(call);
  return withConnection(call, shell, async (connection) => {
    for (const grant of provider.grants) await warnOfReach(connection.api, shell, `the group ${grant.group}`, grant);
    let { findings } = await checkProvider(connection, provider);
    // Entra ID refuses a login that asks for this scope, and sends the claim without it.
    if (call.texts("scope").length === 0 && findings.some(({ unlistedScopes }) => unlistedScopes?.includes("groups") === true)) {
      shell.err("the provider does not list the scope groups, so it is not requested; --scope requests it anyway\n");
      provider = { ...provider, scopes: provider.scopes.filter((scope) => scope !== "groups") };
      ({ findings } = await checkProvider(connection, provider));
    }
    shell.err(`${findingsText(findings)}\n`);
    if (hasFailed(findings) && !call.switched("force"))
      throw new Failure(exit.rejected, "a check failed, and nothing was changed", "correct it, or save it anyway with --force");
    // Puts the certificates of bootstrap on record, so that those who log in see them in `operator list`.
    await changeOperators(connection, shell.home, () => Promise.resolve());
    const options = once({ body: provider });
    const { index, answer } = await clientOf(connection.api).oidc.set(options);
    const command = await loginLine(connection);
    const ended = answer.ended === 0 ? "" : `ended ${counted(answer.ended, "login")} whose grant is gone\n`;
    const dashboard = dashboardAddresses(connection, provider);
    printResult(call, shell, { index, ...answer, findings, command, dashboard }, `${ended}${handOut(command, dashboard)}`);
    return exit.done;
  });
};

export const show: Run = (call, shell) =>
  withConnection(call, shell, async (connection) => {
    const provider = await savedProvider(connection);
    const command = await loginLine(connection);
    const facts = [
      ["issuer", provider.issuer],
      ["client id", provider.clientId],
      ...(provider.clientSecret === undefined ? [] : [["client secret", provider.clientSecret]]),
      ["CA", provider.ca === undefined ? "the system's" : "its own"],
      ["scopes", provider.scopes.join(" ")],
      ["name claim", provider.nameClaim],
      ["groups claim", provider.groupsClaim],
      ["lifetime", humanDuration(provider.lifetimeMs)],
      ...provider.grants.map((grant) => ["grant", `${roleText(grant)}=${grant.group}`]),
    ].map(([label = "", value = ""]) => `${label.padEnd(14)}${printable(value)}\n`);
    const dashboard = dashboardAddresses(connection, provider);
    printResult(call, shell, { provider, command, dashboard }, `${facts.join("")}\n${handOut(command, dashboard)}`);
    return exit.done;
  });

export const check: Run = (call, shell) =>
  withConnection(call, shell, async (connection) => {
    const checked = await checkProvider(connection, await savedProvider(connection));
    printResult(call, shell, checked, `checked from ${checked.node}\n${findingsText(checked.findings)}`);
    return hasFailed(checked.findings) ? exit.failed : exit.done;
  });

export const remove: Run = (call, shell) =>
  withConnection(call, shell, async ({ api, context }) => {
    await confirmByName(shell, `this ends all logins to ${context.cluster.name}`, context.cluster.name, call.switched("yes"));
    const { index, answer } = await clientOf(api).oidc.remove(once());
    printResult(call, shell, { index, ...answer }, `removed the provider; ended ${counted(answer.ended, "login")}`);
    return exit.done;
  });

async function parseProvider(call: Invocation): Promise<OidcProvider> {
  const grants = call.texts("grant").map(parseGrant);
  const ca = call.text("ca");
  const scopes = call.texts("scope");
  if (grants.length === 0) throw usage("--grant is missing, so nobody could log in", "for example --grant operator=platform");
  const issuer = call.text("issuer") ?? "";
  if (!isSecureUrl(issuer))
    throw usage(`--issuer ${JSON.stringify(issuer)} is no https:// URL`, "for example --issuer https://id.example.org");
  const lifetimeMs = call.duration("lifetime") ?? lifetimeMsMax;
  if (lifetimeMs < lifetimeMsMin || lifetimeMs > lifetimeMsMax)
    throw usage("--lifetime is not from 5s to 12h", "for longer access: aether operator add NAME");
  const clientSecret = call.text("client-secret");
  // The message must not repeat what may be the secret itself.
  if (clientSecret !== undefined && !clientSecret.startsWith("${secrets:aether-login/"))
    throw usage(
      "--client-secret takes a reference, such as '${secrets:aether-login/client-secret}'",
      "store the value first: aether secret set aether-login/client-secret -",
    );
  return {
    issuer,
    clientId: call.text("client-id") ?? "",
    ...(clientSecret === undefined ? {} : { clientSecret }),
    ...(ca === undefined ? {} : { ca: await readAuthorities(homePath(ca)) }),
    scopes: scopes.length === 0 ? ["email", "profile", "groups"] : scopes.flatMap((list) => list.match(/[^\s,]+/g) ?? []),
    nameClaim: call.text("name-claim") ?? "email",
    groupsClaim: call.text("groups-claim") ?? "groups",
    grants,
    lifetimeMs,
    ...(call.switched("dashboard") && { dashboard: true }),
  };
}

/** ROLE[@TENANT][,RIGHT…]=GROUP. The group comes last, because it may hold any character: `viewer=cn=staff,dc=example`. */
function parseGrant(text: string): Grant {
  const [, role = "", tenant, rights = "", group = ""] = /^([^@,=]*)(?:@([^,=]+))?(,[^=]*)?=(.+)$/s.exec(text) ?? [];
  if (isPersonRole(role))
    return { group, role, ...(tenant === undefined ? {} : { tenant }), ...parseRights(rights.split(",").slice(1)) };
  const hint = "for example --grant operator=platform, or --grant viewer@shop=shop-team";
  throw usage(`--grant ${JSON.stringify(text)} is not ROLE=GROUP with the role operator or viewer`, hint);
}

/** Only the certificates: the file may hold a private key too, which must not get into the log. */
export async function readAuthorities(path: string): Promise<string> {
  const text = await readLines(path, { what: "the provider's CA" });
  try {
    const certificates = certificatesOf(text);
    if (certificates.length > 0) return certificates.map((certificate) => certificate.toString()).join("");
  } catch {
    // Refused below, like a file without any.
  }
  throw usage(`${path} is no certificate in PEM`, "to convert one: openssl x509 -inform der -in FILE");
}

const savedProvider = async ({ api }: Connection): Promise<OidcProvider> => (await clientOf(api).oidc.get()).provider;

/** Has a member contact the provider and test these settings. Nothing is saved. */
const checkProvider = ({ api }: Connection, body: OidcProvider) => clientOf(api).oidc.check({ body, timeoutMs: 20_000 });

const hasFailed = (findings: readonly Finding[]): boolean => findings.some(({ result }) => result === "failed");

const findingsText = (findings: readonly Finding[]): string =>
  findings
    .map(({ check: name, result, message, hint }) => {
      const next = hint === "" ? "" : `\n${" ".repeat(20)}${hint}`;
      return `${result.padEnd(9)}${name.padEnd(11)}${printable(message)}${next}`;
    })
    .join("\n");

/** The `aether login` command for this cluster. Its pins identify the cluster's CAs. An IPv6 address is quoted for the shell. */
export async function loginLine({ context }: Connection): Promise<string> {
  const addresses = context.endpoints.map((address) => (address.startsWith("[") ? `'${address}'` : address));
  const pins = pinsOf((await readCredentials(context)).ca).map((pin) => `--pin ${pin}`);
  return ["aether login", ...addresses, ...pins].join(" ");
}

const dashboardAddresses = ({ context }: Connection, { dashboard }: OidcProvider): readonly string[] =>
  dashboard === true ? context.endpoints.flatMap((address) => dashboardOriginOf(address) ?? []) : [];

function handOut(command: string, addresses: readonly string[]): string {
  const line = `people log in with this line, which holds no secret:\n\n  ${command}\n`;
  if (addresses.length === 0) return line;
  const list = addresses.map((address) => `  ${address}\n`).join("");
  return `${line}\nor in a browser; the provider needs each address with ${callbackPath} as a redirect URI:\n\n${list}`;
}
