/** An agent's key and tokens, and how it knows a member. All keys and certificates are PEM. */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  verify,
  webcrypto,
  X509Certificate,
  type KeyObject,
} from "node:crypto";
import { tokenText } from "@aether/core/internal/cluster/agent-protocol/token";

export const makeKeyPair = () =>
  generateKeyPairSync("ec", {
    namedCurve: "P-256",
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
export const makeKey = (): string => makeKeyPair().privateKey;

const sha256 = (data: string | Uint8Array): string => createHash("sha256").update(data).digest("hex");

/** What an agent's row holds of its key. */
export const keyDigest = (publicKey: KeyObject): string => sha256(publicKey.export({ type: "spki", format: "der" }));
export const pinOf = (ca: X509Certificate): string => keyDigest(ca.publicKey).slice(0, 32);
export const secretHash = (secret: string): string => sha256(secret);

/** `text` is for the host, `hash` for the command `CreateAgentToken`. */
export function makeToken(
  clusterId: string,
  ca: string,
  secret = randomBytes(16).toString("hex"),
): { readonly text: string; readonly hash: string } {
  return { text: tokenText({ clusterId, pin: pinOf(new X509Certificate(ca)), secret }), hash: secretHash(secret) };
}

/** The public keys of one or more certificates. */
export const parsePublicKeys = (certificates: string): readonly KeyObject[] =>
  certificates.split(/(?=-----BEGIN )/).map((pem) => new X509Certificate(pem).publicKey);

export const isSignedBy = (ca: string, statement: string, signature: string): boolean =>
  parsePublicKeys(ca).some((key) => verify("sha256", Buffer.from(statement), key, Buffer.from(signature, "base64")));

/** The cluster id of a member's certificate that one of these CAs signed; null for any other certificate. Dates are not evaluated. */
export function clusterOfMember(certificate: X509Certificate, ...caKeys: KeyObject[]): string | null {
  if (!caKeys.some((key) => certificate.verify(key))) return null;
  return /^URI:aether:\/\/([0-9a-f]{32})\/member\//.exec(certificate.subjectAltName ?? "")?.[1] ?? null;
}

/** PKCS#10. The library is loaded only for a join. */
export async function certificateRequest(key: string, name: string): Promise<string> {
  await import("reflect-metadata");
  const x509 = await import("@peculiar/x509");
  const curve = { name: "ECDSA", namedCurve: "P-256" };
  const { subtle } = webcrypto;
  const keys = {
    privateKey: await subtle.importKey("pkcs8", createPrivateKey(key).export({ type: "pkcs8", format: "der" }), curve, false, [
      "sign",
    ]),
    publicKey: await subtle.importKey("spki", createPublicKey(key).export({ type: "spki", format: "der" }), curve, true, [
      "verify",
    ]),
  };
  const signingAlgorithm = { name: "ECDSA", hash: "SHA-256" };
  return (await x509.Pkcs10CertificateRequestGenerator.create({ name: [{ CN: [name] }], keys, signingAlgorithm })).toString(
    "pem",
  );
}
