/** Validates and normalises the PEM of a server certificate before a proxy gets it. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import type { Inspection } from "@aether/core/internal/delivery/certificate/events";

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
    const found = { leaf, chain, key: key.export({ type: "pkcs8", format: "pem" }) };
    return chain.length + found.key.length > charsMax
      ? { fault: `its chain and key have more than ${charsMax} characters` }
      : found;
  } catch {
    return { fault: "its PEM is damaged" };
  }
}

/** The dates of the certificate in `text`, and whether it names `host`. `givenFault` tells from them whether visitors accept it. */
export function inspectPem(text: string, host: string): Inspection {
  const pem = normalPem(text);
  if ("fault" in pem) return { kind: "unusable", fault: pem.fault };
  return {
    kind: "read",
    // The log holds no time before 1970.
    notBefore: Math.max(0, pem.leaf.validFromDate.getTime()),
    notAfter: Math.max(0, pem.leaf.validToDate.getTime()),
    coversHost: coversHost(pem.leaf, host),
  };
}

/** A wildcard route needs a wildcard certificate, so it is tried with a name that no certificate lists. */
function coversHost(leaf: X509Certificate, host: string): boolean {
  if (isIP(host) !== 0) return leaf.checkIP(host) !== undefined;
  return leaf.checkHost(host.replace("*", "any-name-of-the-route")) !== undefined;
}
