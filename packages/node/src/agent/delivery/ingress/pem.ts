/** Validates and normalises the PEM of a server certificate before a proxy gets it. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { isIP } from "node:net";

export interface ServerCertificate {
  readonly leaf: X509Certificate;
  /** PEM, written again: nothing of the given text is in them. The leaf comes first. */
  readonly chain: string;
  readonly key: string;
}

/** A chain and its key have to fit into one buffer of HAProxy. */
const charsMax = 15_000;

/** Reads a chain and its key from one text, in any order and with anything between them. A fault quotes none of it. */
export function normalPem(text: string): ServerCertificate | { readonly fault: string } {
  const blocks = text.replaceAll("\r", "").match(/-----BEGIN [A-Z ]{1,40}-----[^]{1,16000}?-----END [A-Z ]{1,40}-----/g) ?? [];
  const keyText = blocks.find((block) => block.endsWith("PRIVATE KEY-----"));
  if (keyText === undefined) return { fault: "it holds no private key as PEM" };
  if (keyText.includes("ENCRYPTED")) return { fault: "its private key has a passphrase" };
  try {
    const key = createPrivateKey(keyText);
    const all = blocks.filter((block) => block.startsWith("-----BEGIN CERTIFICATE-")).map((block) => new X509Certificate(block));
    const leaf = all.find((certificate) => certificate.checkPrivateKey(key));
    if (leaf === undefined) return { fault: "it holds no certificate for its private key" };
    const chain = [leaf, ...all.filter((other) => other !== leaf)].map((certificate) => certificate.toString()).join("");
    const found = { leaf, chain, key: key.export({ type: "pkcs8", format: "pem" }).toString() };
    return chain.length + found.key.length > charsMax
      ? { fault: `its chain and key have more than ${charsMax} characters` }
      : found;
  } catch {
    return { fault: "its PEM is damaged" };
  }
}

/** A wildcard route needs a wildcard certificate, so it is tried with a name that no certificate lists. */
export function coversHost(leaf: X509Certificate, host: string): boolean {
  if (isIP(host) !== 0) return leaf.checkIP(host) !== undefined;
  return leaf.checkHost(host.replace("*", "any-name-of-the-route")) !== undefined;
}

/** Why visitors of `host` would refuse the certificate at this time, or null. */
export function visitorsFault(leaf: X509Certificate, host: string, nowMs: number): string | null {
  if (!coversHost(leaf, host)) return "does not name the host";
  if (nowMs >= leaf.validToDate.getTime()) return "has expired";
  return nowMs < leaf.validFromDate.getTime() ? "is not valid yet" : null;
}
