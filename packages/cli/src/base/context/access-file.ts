/** An access file: all that a person needs to use a cluster from another computer. See docs/internals/identity.md. */
import { createPrivateKey, type X509Certificate } from "node:crypto";
import { open, rm } from "node:fs/promises";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { clusterName } from "@aether/core/internal/kernel/grammar";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { errnoOf } from "@aether/system/internal/durable-file";
import { certificateOf, parsePerson, type Person } from "../pki/person.ts";
import { exit, Failure, usage } from "../terminal/failure.ts";
import { faultText } from "../terminal/machine-fault.ts";
import type { Shell } from "../terminal/shell.ts";
import { isKeyOf } from "./credentials.ts";

/** What an access file holds. `endpoints` are "host:port" of members; the rest are PEM texts. */
export interface Access {
  readonly endpoints: readonly string[];
  readonly certificate: string;
  readonly ca: string;
  readonly key: string;
}

export interface ParsedAccess {
  readonly endpoints: readonly string[];
  readonly cluster: string;
  readonly person: Person;
  /** The CA that signed the person's certificate. */
  readonly ca: X509Certificate;
  /** PEM of all the cluster's CAs: there are two while the cluster secret is rotated. */
  readonly cas: string;
  readonly key: string;
}

/** ASCII in short lines, which mail leaves alone. The person's certificate comes first, where other programs expect it. */
export const renderAccess = ({ endpoints, certificate, ca, key }: Access): string =>
  [
    "# Access to an Aether cluster. It holds a private key: keep it secret.",
    "# To use it: aether context import FILE",
    ...endpoints.map((endpoint) => `endpoint: ${endpoint}`),
    ...[certificate, ca, key].map((pem) => pem.trim()),
    "",
  ].join("\n");

/** Ignores line ends, indentation, quoting with ">" and text around. Throws a usage Failure that begins with `source`. */
export function parseAccess(text: string, source: string): ParsedAccess {
  const wrong = (why: string) =>
    usage(`${source} ${why}`, "use the whole file that aether operator add wrote; send it as an attachment");
  const certificates = parsePemBlocks(text, "CERTIFICATE").map(certificateOf);
  const keys = parsePemBlocks(text, "PRIVATE\\s+KEY");
  if (certificates.length === 0) throw wrong("is no access file: it holds no certificate");
  if (certificates.includes(null)) throw wrong("is damaged: a certificate in it cannot be read");
  if (keys.length > 1) throw wrong(`holds ${keys.length} private keys, not one`);
  const cas = certificates.flatMap((one) => (one?.ca === true ? [one] : []));
  const person = parsePerson(certificates.find((one) => one?.ca === false)?.toString() ?? "");
  if (person === null) throw wrong("holds no certificate of an operator or viewer");
  const ca = cas.find((one) => isSignedBy(person.certificate, one)) ?? cas[0];
  if (ca === undefined) throw wrong("is incomplete: the certificate of the CA is missing");
  if (keys[0] === undefined) throw wrong("is incomplete: the private key is missing");
  // The cluster's name is the organisation in the CA's subject.
  const cluster = /^O=(.*)$/m.exec(ca.subject)?.[1] ?? "";
  if (!clusterName.pattern.test(cluster) || !isSignedBy(person.certificate, ca))
    throw wrong("is damaged: its signatures do not hold");
  const key = toPrivateKeyPem(keys[0]);
  if (!isKeyOf(person.certificate, key)) throw wrong("is damaged: the private key is not that of the certificate");
  const endpoints = [...new Set([...text.matchAll(/\bendpoint:[\s>]*([^\s<]+)/gi)].map(([, endpoint = ""]) => endpoint))];
  const bad = endpoints.find((endpoint) => parseAddress(endpoint) === null);
  if (bad !== undefined) throw wrong(`names the endpoint ${JSON.stringify(bad.slice(0, 80))}, which is not HOST:PORT`);
  return { endpoints, cluster, person, ca, cas: cas.filter((one) => one.subject === ca.subject).join(""), key };
}

/** The bytes of each block, once: a reply may quote the file again. */
function parsePemBlocks(text: string, label: string): readonly Buffer[] {
  const blocks = text.matchAll(new RegExp(`-----BEGIN\\s+${label}-----([^-]*)-----END\\s+${label}-----`, "g"));
  const bodies = [...blocks].map(([, body = ""]) => body.replace(/[^A-Za-z0-9+/=]/g, ""));
  return [...new Set(bodies)].map((body) => Buffer.from(body, "base64"));
}

/** Whether `ca` has signed both itself and the certificate. */
function isSignedBy(certificate: X509Certificate, ca: X509Certificate): boolean {
  try {
    return ca.verify(ca.publicKey) && certificate.verify(ca.publicKey);
  } catch {
    return false;
  }
}

/** PEM, or "" when it is no key. */
function toPrivateKeyPem(der: Buffer): string {
  try {
    return createPrivateKey({ key: der, format: "der", type: "pkcs8" }).export({ type: "pkcs8", format: "pem" });
  } catch {
    return "";
  }
}

/**
 * Writes what `make` gives to a new file of mode 0600, or to standard output for "-". The file is made first, so that no certificate is
 * issued that cannot be saved.
 */
export async function writeAccess<A extends Access>(
  path: string,
  shell: Pick<Shell, "out" | "err">,
  make: () => Promise<A>,
): Promise<A> {
  const file = path === "-" ? null : await open(path, "wx", 0o600).catch((error: unknown) => cannotWrite(path, error));
  try {
    const access = await make();
    if (file === null) shell.out(renderAccess(access));
    else await file.writeFile(renderAccess(access));
    if (access.endpoints.every((endpoint) => /^(?:127\.|localhost:|\[::1\])/.test(endpoint)))
      shell.err("note: the members listen on loopback; another computer needs a tunnel (ssh -L)\n");
    return access;
  } catch (error) {
    if (file !== null) await rm(path, { force: true });
    throw error;
  } finally {
    await file?.close();
  }
}

function cannotWrite(path: string, error: unknown): never {
  const why = errnoOf(error) === "EEXIST" ? "it exists already" : faultText(error);
  throw new Failure(exit.failed, `cannot write ${path}: ${why}`, "name another file with --file");
}

/** What to do with the file, as it can be typed. */
export function importHint(path: string): string {
  const word = /^[\w@./-]+$/.test(path) ? path : quoted(path);
  return `the file holds a private key: hand it over in private, then delete it\nnext, on the other computer: aether context import ${word}`;
}
