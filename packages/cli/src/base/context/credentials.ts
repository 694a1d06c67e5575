/** Reads and checks a context's certificates before they are used, because a member that refuses one hangs up without saying why. */
import { addLine, loginIdOf } from "@aether/core/internal/kernel/person";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { createPrivateKey, type X509Certificate } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { isValidAt, checkValidity } from "@aether/node/internal/base/pki/validity";
import { certificateOf, parsePerson, readPerson, type Person } from "../pki/person.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { momentText } from "../terminal/moment.ts";
import type { Context } from "./contexts.ts";
import { followRotation } from "./follow-rotation.ts";
import { NoAccess, type Credentials } from "./https-api.ts";

/** Throws a Failure that names the file that is missing or damaged, or the date that is wrong. */
export async function readCredentials(context: Context): Promise<Credentials> {
  const read = (path: string): string => {
    try {
      return readFileSync(path, "utf8");
    } catch (error) {
      const hint =
        "a context needs the CA, a certificate and its key; import the access file again, or see: aether cluster attach --help";
      throw new Failure(exit.failed, `context ${context.name}: ${errorText(error)}`, hint);
    }
  };
  const damaged = (path: string, what: string): Failure => {
    const hint = "import the access file again, or where the cluster was made: aether cluster bootstrap FILE";
    return new Failure(exit.failed, `context ${context.name}: ${path} is not ${what}`, hint);
  };
  if (!existsSync(context.key) && loginIdOf((await readPerson(context.certificate))?.name ?? "") !== undefined)
    throw new NoAccess(`you are logged out of ${context.name}`, "run aether login");
  const ca = read(context.ca);
  const certificate = read(context.certificate);
  const key = read(context.key);
  const root = certificateOf(ca);
  const own = certificateOf(certificate);
  const person = parsePerson(certificate);
  if (root === null || own === null) throw damaged(root === null ? context.ca : context.certificate, "a certificate");
  if (!isKeyOf(own, key)) throw damaged(context.key, "the key of its certificate");
  const check = (): void => (person === null ? undefined : checkDates(person, root, Date.now()));
  check();
  const files = { ca: rereading(context.ca, ca), certificate: rereading(context.certificate, certificate, key) };
  const credentials: Credentials = {
    clusterId: context.cluster.id,
    get ca() {
      return files.ca();
    },
    get certificate() {
      return files.certificate();
    },
    key,
    check,
    ...(loginIdOf(person?.name ?? "") !== undefined && {
      refusedHint: "the cluster's CA may have been replaced: run aether login",
    }),
    follow: followRotation(context, () => credentials),
  };
  return credentials;
}

/**
 * Reads the file again at each use, because a command may outlive a rotation of the CA. Text that is no certificate, or is for another
 * key, is ignored.
 */
function rereading(path: string, first: string, key?: string): () => string {
  let last = first;
  return () => {
    try {
      const text = readFileSync(path, "utf8");
      const certificate = text === last ? null : certificateOf(text);
      if (certificate !== null && (key === undefined || isKeyOf(certificate, key))) last = text;
    } catch {
      // The context was removed meanwhile.
    }
    return last;
  };
}

/** Throws {@link NoAccess} unless both certificates are valid at `now`. */
export function checkDates(person: Person, ca: X509Certificate, now: number): void {
  const clock = `this computer's clock shows ${momentText(now)} UTC`;
  if (!isValidAt(ca, now)) {
    const life = `${ca.validFromDate.getUTCFullYear()} to ${ca.validToDate.getUTCFullYear()}`;
    throw new NoAccess(`the cluster's CA is valid from ${life}, and ${clock}`, "set the clock");
  }
  const { name, until, certificate } = person;
  const validity = checkValidity(certificate, now);
  if (validity === "expired")
    throw new NoAccess(`the certificate of ${name} expired at ${momentText(until)} UTC`, cureFor(person));
  if (validity !== "notYet") return;
  const message = `the certificate of ${name} is valid only from ${momentText(certificate.validFromDate.getTime())}, and ${clock}`;
  throw new NoAccess(message, `set the clock; if it is right, ${cureFor(person)}`);
}

function cureFor({ name, role, issue, isScoped }: Person): string {
  if (loginIdOf(name) !== undefined) return "run aether login";
  if (issue === 0)
    return "issue it again where the cluster was made, with the cluster secret at hand: aether cluster bootstrap FILE";
  const line = addLine(name, role, false, isScoped === true ? " --app APPLICATION" : "");
  return `ask an operator for a new access file (${line}), then: aether context import FILE`;
}

export function isKeyOf(certificate: X509Certificate, key: string): boolean {
  try {
    return certificate.checkPrivateKey(createPrivateKey(key));
  } catch {
    return false;
  }
}
