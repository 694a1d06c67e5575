/**
 * The cluster's certificate authority. Its key is computed from the cluster secret, so whoever holds the secret can
 * issue certificates and nothing else needs to be carried about: the secret is the CA key, and is to be kept like one.
 *
 * The certificate library costs a tenth of a second to load, and only whoever issues needs it; it is therefore loaded
 * when a CA is opened and not with this file.
 */
import { createECDH, createPrivateKey, createPublicKey, hkdfSync, randomBytes, webcrypto } from "node:crypto";
import { isIP } from "node:net";
import { dirname, join } from "node:path";
import { domainsFault } from "@aether/cloud/internal/contract/certificate-checks";
import type { Role } from "@aether/core/internal/kernel/event";
import type { JsonGeneralName } from "@peculiar/x509";
import { casIn } from "./ca-bundle.ts";
import { identityUri, isClusterId, isNameOf, issueUri } from "./certificate-identity.ts";
import { sign } from "./signing.ts";

/** PEM texts; the key is PKCS#8. */
export interface IssuedCertificate {
  readonly certificate: string;
  readonly key: string;
}

export interface IssueRequest {
  readonly clusterId: string;
  readonly role: Role;
  readonly name: string;
  /** DNS names and IP addresses under which this holder serves; empty for those who only connect. */
  readonly hosts: readonly string[];
  /** Days from now; the certificate is also valid for the hour before now, for machines whose clock is behind. */
  readonly days: number;
  /** Unix milliseconds: it ends then, in place of after `days`. */
  readonly until?: number;
  /** For a person: how many times the name has been added. A certificate with an older number is refused. */
  readonly issue?: number;
  /** For an access file that is confined to some applications. */
  readonly isScoped?: boolean;
}

export interface ClusterCa {
  /** PEM. Differs from one derivation to the next in its signature only: key, subject and serial are always the same. */
  readonly certificate: string;
  /** During a rotation of the CA: the PEM of all CAs whose certificates it may issue again, itself included. */
  readonly trusted?: string;
  /** Throws a RangeError on a name, host, cluster id or validity that no certificate may carry. */
  issue(request: IssueRequest): Promise<IssuedCertificate>;
  /** The same for a holder whose private key nobody else has. `publicKey`: PEM (SPKI) of a P-256 key; resolves with the certificate's PEM. */
  certify(request: IssueRequest, publicKey: string): Promise<string>;
  /**
   * For a server at the cluster's edge, such as a load balancer. The certificate has no `aether://` URI, so no member accepts its holder as a
   * client or as a member. `domains`: 1 to 32 DNS names, of which the first label may be `*`. Throws a RangeError on anything else and on days
   * outside of 1..398.
   */
  issueEdge(domains: readonly string[], days: number): Promise<IssuedCertificate>;
  /** Base64 of the CA's DER signature over a text. */
  sign(statement: string): string;
}

/** Order of the curve P-256's base point (SEC 2, secp256r1). */
const curveOrder = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;
const salt = "aether/ca/v1";
const keyAlgorithm = { name: "ECDSA", namedCurve: "P-256" };
const signingAlgorithm = { name: "ECDSA", hash: "SHA-256" };
const serverAuth = "1.3.6.1.5.5.7.3.1";
const clientAuth = "1.3.6.1.5.5.7.3.2";
/** The CA lives as long as its secret is in use, which no date can tell. */
const caNotBefore = new Date("2020-01-01T00:00:00Z");
const caNotAfter = new Date("2120-01-01T00:00:00Z");
const backDateMs = 3_600_000;
const daysMax = 3650;
const edgeDaysMax = 398;
const hostsMax = 32;
const hostPattern = /^(?=.{1,253}$)[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?)*$/;

/**
 * The same secret and cluster name give the same CA key on every machine. Throws a RangeError on an empty secret or
 * cluster name.
 */
export async function deriveCa(secret: string, clusterName: string): Promise<ClusterCa> {
  if (secret.length === 0 || clusterName.length === 0) throw new RangeError("a cluster CA needs a secret and a cluster name");
  const caKey = deriveCaKey(secret, clusterName);
  const { x509, keys, subject } = await loadSigner(caKey, clusterName);
  const serial = Buffer.from(hkdfSync("sha256", secret, `${salt}/serial`, clusterName, 16));
  // Make the serial positive, and never so small that it is encoded shorter.
  serial[0] = (serial.readUInt8(0) & 0x3f) | 0x40;
  const own = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: serial.toString("hex"),
    name: subject,
    notBefore: caNotBefore,
    notAfter: caNotAfter,
    signingAlgorithm,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return caOfKey(caKey, clusterName, endLine(own.toString("pem")));
}

/** The CA from its key and the certificates that are trusted, all PEM. Throws a RangeError when the key belongs to none of them. */
export async function caOfKey(caKey: string, clusterName: string, trusted: string): Promise<ClusterCa> {
  const cas = casIn(trusted);
  const own = cas.find((ca) => ca.checkPrivateKey(createPrivateKey(caKey)));
  if (own === undefined) throw new RangeError(`the secret or key is not that of the CA of ${clusterName}`);
  const certificates = cas.length === 1 ? { certificate: trusted } : { certificate: own.toString(), trusted };
  const { x509, keys, subject } = await loadSigner(caKey, clusterName);
  const noCa = new x509.BasicConstraintsExtension(false, undefined, true);
  const keyUsage = new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true);
  const issuerKey = await x509.AuthorityKeyIdentifierExtension.create(keys.publicKey);
  const certifyLeaf = async (leaf: Leaf, key: webcrypto.CryptoKey): Promise<string> => {
    const publicKey = await x509.PublicKey.create(key);
    const now = Date.now();
    const issued = await x509.X509CertificateGenerator.create({
      serialNumber: freshSerial(),
      subject: new x509.Name([{ CN: [leaf.commonName] }, { OU: [leaf.unit] }]),
      issuer: subject,
      notBefore: new Date(now - backDateMs),
      notAfter: new Date(leaf.until ?? now + leaf.days * 86_400_000),
      signingAlgorithm,
      publicKey,
      signingKey: keys.privateKey,
      extensions: [
        noCa,
        keyUsage,
        new x509.ExtendedKeyUsageExtension([...leaf.usages]),
        new x509.SubjectAlternativeNameExtension([...leaf.names]),
        await x509.SubjectKeyIdentifierExtension.create(publicKey),
        issuerKey,
      ],
    });
    return endLine(issued.toString("pem"));
  };
  const withFreshKey = async (leaf: Leaf): Promise<IssuedCertificate> => {
    const pair = await webcrypto.subtle.generateKey(keyAlgorithm, true, ["sign", "verify"]);
    const key = x509.PemConverter.encode(await webcrypto.subtle.exportKey("pkcs8", pair.privateKey), "PRIVATE KEY");
    return { certificate: await certifyLeaf(leaf, pair.publicKey), key: endLine(key) };
  };
  const issue = async (request: IssueRequest): Promise<IssuedCertificate> => withFreshKey(principalLeaf(request));
  const issueEdge = async (domains: readonly string[], days: number): Promise<IssuedCertificate> =>
    withFreshKey(edgeLeaf(domains, days));
  const certify = async (request: IssueRequest, publicKey: string): Promise<string> =>
    certifyLeaf(principalLeaf(request), await importPublic(publicKey));
  return { ...certificates, issue, certify, issueEdge, sign: (statement) => sign(caKey, Buffer.from(statement)) };
}

/**
 * The CA's private key as a number. 48 bytes are reduced into 1..n-1, where n is the curve's order: 128 bits more than n has leave no
 * measurable bias.
 */
function deriveScalar(secret: string, clusterName: string): Buffer {
  const wide = BigInt(`0x${Buffer.from(hkdfSync("sha256", secret, salt, clusterName, 48)).toString("hex")}`);
  const scalar = (wide % (curveOrder - 1n)) + 1n;
  return Buffer.from(scalar.toString(16).padStart(64, "0"), "hex");
}

/** PEM (PKCS#8) of the key that {@link deriveCa} signs with. The secret cannot be computed from it. */
export function deriveCaKey(secret: string, clusterName: string): string {
  const scalar = deriveScalar(secret, clusterName);
  const ecdh = createECDH("prime256v1");
  ecdh.setPrivateKey(scalar);
  const point = ecdh.getPublicKey();
  const x = point.toString("base64url", 1, 33);
  const y = point.toString("base64url", 33);
  const key = createPrivateKey({ format: "jwk", key: { kty: "EC", crv: "P-256", x, y, d: scalar.toString("base64url") } });
  return key.export({ type: "pkcs8", format: "pem" });
}

/** Where a local cluster keeps that key for its members. */
export const caKeyFile = (caFile: string): string => join(dirname(caFile), "ca.key");

async function loadSigner(key: string, clusterName: string) {
  await import("reflect-metadata");
  const x509 = await import("@peculiar/x509");
  const pkcs8 = createPrivateKey(key).export({ type: "pkcs8", format: "der" });
  const privateKey = await webcrypto.subtle.importKey("pkcs8", pkcs8, keyAlgorithm, false, ["sign"]);
  const subject = new x509.Name([{ CN: ["Aether cluster CA"] }, { O: [clusterName] }]);
  return { x509, subject, keys: { privateKey, publicKey: await importPublic(key) } };
}

const importPublic = (pem: string): Promise<webcrypto.CryptoKey> =>
  webcrypto.subtle.importKey("spki", createPublicKey(pem).export({ type: "spki", format: "der" }), keyAlgorithm, true, [
    "verify",
  ]);

/** What differs between the certificates that the CA issues. `unit` is the subject's organisational unit. */
interface Leaf {
  readonly commonName: string;
  readonly unit: string;
  readonly days: number;
  readonly until?: number | undefined;
  readonly usages: readonly string[];
  readonly names: readonly JsonGeneralName[];
}

/** For a member, an agent or a person, whose identity is a URI among the certificate's alternative names. */
function principalLeaf(request: IssueRequest): Leaf {
  checkRequest(request);
  const { name, role, days, until } = request;
  return { commonName: name, unit: role, days, until, usages: [clientAuth, serverAuth], names: alternativeNames(request) };
}

/** It is only for servers and has no `aether://` name, so no member accepts it, although the same CA has signed it. */
function edgeLeaf(domains: readonly string[], days: number): Leaf {
  const wrong = domainsFault(domains);
  if (wrong !== null) throw new RangeError(wrong);
  if (!(Number.isInteger(days) && days >= 1 && days <= edgeDaysMax))
    throw new RangeError(`days must be 1..${edgeDaysMax}, not ${days}`);
  const names = domains.map((value): JsonGeneralName => ({ type: "dns", value }));
  return { commonName: "Aether edge", unit: "edge", days, usages: [serverAuth], names };
}

function alternativeNames(request: IssueRequest): JsonGeneralName[] {
  const uri: JsonGeneralName = {
    type: "url",
    value: identityUri(request.clusterId, request.role, request.name, request.isScoped),
  };
  const issue: JsonGeneralName[] = request.issue === undefined ? [] : [{ type: "url", value: issueUri(request.issue) }];
  return [uri, ...issue, ...request.hosts.map((value): JsonGeneralName => ({ type: isIP(value) === 0 ? "dns" : "ip", value }))];
}

/** 126 random bits, positive, and never so small that it is encoded shorter. */
function freshSerial(): string {
  const bytes = randomBytes(16);
  bytes[0] = (bytes.readUInt8(0) & 0x3f) | 0x40;
  return bytes.toString("hex");
}

function checkRequest(r: IssueRequest): void {
  if (!isClusterId(r.clusterId)) throw new RangeError(`cluster id ${JSON.stringify(r.clusterId)} is not 32 hex digits`);
  if (!isNameOf(r.role, r.name)) throw new RangeError(`${JSON.stringify(r.name)} cannot be a name in a certificate`);
  if (!(Number.isInteger(r.days) && r.days >= 1 && r.days <= daysMax))
    throw new RangeError(`days must be 1..${daysMax}, not ${r.days}`);
  if (r.hosts.length > hostsMax) throw new RangeError(`${r.hosts.length} hosts in one certificate, at most ${hostsMax}`);
  for (const host of r.hosts) {
    if (isIP(host) === 0 && !hostPattern.test(host))
      throw new RangeError(`${JSON.stringify(host)} is neither a DNS name nor an IP address`);
  }
}

const endLine = (pem: string): string => (pem.endsWith("\n") ? pem : `${pem}\n`);
