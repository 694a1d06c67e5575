/** Who a person is: by their account on this computer, and by their certificate. */
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import { isPersonRole, nearestName, type PersonRole, hasRightsTag } from "@aether/core/internal/kernel/person";
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { userInfo } from "node:os";
import { personName, qualifiedPersonName } from "@aether/core/internal/kernel/grammar";
import { isRefusal, readIdentity } from "@aether/node/internal/base/pki/certificate-identity";
import { usage } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";

export interface Person {
  readonly clusterId: string;
  readonly name: string;
  readonly role: PersonRole;
  readonly issue: number;
  readonly isScoped?: true;
  /** When the certificate ends, Unix milliseconds. */
  readonly until: number;
  readonly certificate: X509Certificate;
}

/** Null when the text is no certificate of a person. Neither dates nor signature are evaluated. */
export function parsePerson(pem: string): Person | null {
  const certificate = certificateOf(pem);
  if (certificate === null) return null;
  const who = readIdentity(certificate, null, () => false, null);
  if (isRefusal(who) || !isPersonRole(who.role)) return null;
  const { clusterId, name, role, issue = 0, isScoped } = who;
  return { clusterId, name, role, issue, ...(isScoped && { isScoped }), until: certificate.validToDate.getTime(), certificate };
}

/** The same for a file; null also when it cannot be read. Every command comes here, and reading at once spares it Node's thread pool. */
export async function readPerson(path: string): Promise<Person | null> {
  try {
    return parsePerson(readFileSync(path, "utf8"));
  } catch {
    return null;
  }
}

/** The tenant of the person whose context this is. */
export const ownTenant = async (context: { readonly certificate: string }): Promise<string | undefined> =>
  tenantOf((await readPerson(context.certificate)) ?? { name: "" });

/** Whether the person of this context may have access only to some applications. A login that may only propose looks the same. */
export async function mayBeScoped(context: { readonly certificate: string }): Promise<boolean> {
  const person = await readPerson(context.certificate);
  return person !== null && (person.isScoped === true || hasRightsTag(person.name));
}

export function certificateOf(pemOrDer: string | Buffer): X509Certificate | null {
  try {
    return new X509Certificate(pemOrDer);
  } catch {
    return null;
  }
}

/** The name of whoever makes a cluster: AETHER_OPERATOR, or else their login. */
export function ownName(env: Shell["env"]): string {
  const given = env["AETHER_OPERATOR"] ?? "";
  const name = given === "" ? nearestName(env["SUDO_USER"] ?? env["USER"] ?? loginName()) : checkedName(given, "AETHER_OPERATOR");
  // Bootstrap issues a second certificate under the name "viewer".
  return name === "" || name === "viewer" ? "operator" : name;
}

/** Throws a usage Failure that offers a name which would do. */
export function checkedName(name: string, what = "the name"): string {
  if (personName.pattern.test(name)) return name;
  const near = nearestName(name);
  throw usage(`${what} ${JSON.stringify(name)} is not ${personName.expected}`, near === "" ? "" : `for example ${near}`);
}

/** The same for a person who may be a tenant's: NAME@TENANT. */
export function checkedQualifiedName(name: string): string {
  checkedName(name.replace(/@.*/s, ""));
  if (qualifiedPersonName.pattern.test(name)) return name;
  throw usage(
    `the name ${JSON.stringify(name)} is not NAME or NAME@TENANT, in at most 64 characters`,
    "see: aether operator add --help",
  );
}

/** In a container the user id may have no name. */
function loginName(): string {
  try {
    return userInfo().username;
  } catch {
    return "";
  }
}
