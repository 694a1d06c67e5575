/** The file that `aether operator add` writes (docs/internals/identity.md). */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";

export interface Access {
  /** "host:port" of members. */
  readonly endpoints: readonly string[];
  readonly clusterId: string;
  readonly role: string;
  /** NAME, or NAME@TENANT. */
  readonly name: string;
  readonly tenant: string | undefined;
  readonly certificate: X509Certificate;
  /** There are two while the cluster secret is rotated. */
  readonly cas: readonly X509Certificate[];
  /** PEM. */
  readonly key: string;
}

/** Throws an error that begins with `source`, and repeats nothing of the file but an endpoint. */
export function parseAccess(bytes: Uint8Array, source: string): Access {
  const wrong = (why: string): Error => new Error(`${source} ${why}; use the whole file that aether operator add wrote`);
  const decoded = decodeText(bytes);
  const text = "text" in decoded ? decoded.text : "";
  const certificates = parseCertificates(text);
  const certificate = certificates.find(({ ca }) => !ca);
  const cas = certificates.filter(({ ca }) => ca);
  const identity = certificate && identityOf(certificate);
  if (certificate === undefined || identity === undefined) throw wrong("holds no certificate of an Aether cluster");
  if (!cas.some(({ publicKey }) => certificate.verify(publicKey))) throw wrong("lacks the certificate of the CA");
  const key = parseKey(text, certificate);
  if (key === undefined) throw wrong("lacks the private key of its certificate");
  const endpoints = [...new Set(Array.from(text.matchAll(/\bendpoint:\s*(\S+)/gi), ([, endpoint = ""]) => endpoint))];
  if (endpoints.length === 0) throw wrong('has no line "endpoint: HOST:PORT"');
  const bad = endpoints.find((endpoint) => parseAddress(endpoint) === null);
  if (bad !== undefined) throw wrong(`names the endpoint ${JSON.stringify(bad.slice(0, 80))}, which is not HOST:PORT`);
  return { endpoints, ...identity, tenant: tenantOf(identity), certificate, cas, key };
}

export function identityOf({ subjectAltName = "" }: X509Certificate): Pick<Access, "clusterId" | "role" | "name"> | undefined {
  // Node quotes a name that holds a comma, which could pass for several.
  if (subjectAltName.includes('"')) return undefined;
  const [, clusterId, role = "", name = ""] = /(?:^|, )URI:aether:\/\/(\w+)\/(\w+)\/([^,/]+)(?:, |$)/.exec(subjectAltName) ?? [];
  return clusterId === undefined ? undefined : { clusterId, role, name };
}

/** With the certificate and the CAs of `pem`, if that is for the same key and cluster. */
export function withCertificates(access: Access, pem: string): Access {
  const found = parseCertificates(pem);
  const certificate = found.find(({ ca }) => !ca) ?? access.certificate;
  const cas = found.some(({ ca }) => ca) ? found.filter(({ ca }) => ca) : access.cas;
  const isSame =
    certificate.publicKey.equals(access.certificate.publicKey) && identityOf(certificate)?.clusterId === access.clusterId;
  return isSame && cas.some(({ publicKey }) => certificate.verify(publicKey)) ? { ...access, certificate, cas } : access;
}

/** The key of the Secret under which the operator and the CSI driver keep what was renewed. */
export const renewedKey = "renewed.pem";

/** With the certificates that were kept from a renewal, unless the file has a later one. */
export function withRenewal(given: Access, pem: string): Access {
  const kept = withCertificates(given, pem);
  return kept.certificate.validFromDate >= given.certificate.validFromDate ? kept : given;
}

/** All that a renewal or a rotation changes. It is no secret. */
export const formatCertificates = ({ certificate, cas }: Access): string => [certificate, ...cas].join("");

const blocksOf = (text: string, label: string): readonly Buffer[] =>
  Array.from(text.matchAll(new RegExp(`-----BEGIN ${label}-----([^-]*)-----END`, "g")), ([, body = ""]) =>
    Buffer.from(body, "base64"),
  );

/** Those that can be read. */
const parseCertificates = (text: string): readonly X509Certificate[] =>
  blocksOf(text, "CERTIFICATE").flatMap((der) => {
    try {
      return new X509Certificate(der);
    } catch {
      return [];
    }
  });

function parseKey(text: string, certificate: X509Certificate): string | undefined {
  try {
    const key = createPrivateKey({ key: blocksOf(text, "PRIVATE KEY")[0] ?? "", format: "der", type: "pkcs8" });
    return certificate.checkPrivateKey(key) ? key.export({ type: "pkcs8", format: "pem" }) : undefined;
  } catch {
    return undefined;
  }
}
