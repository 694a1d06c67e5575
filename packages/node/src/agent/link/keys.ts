/** An agent's key and tokens, and how it knows a member. All keys and certificates are PEM. */
import {
  createHash,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  verify,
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
  return caKeys.some((key) => certificate.verify(key)) ? claimedClusterId(certificate) : null;
}

/** The cluster id that a member's certificate names, or null. It proves nothing. */
export function claimedClusterId(certificate: X509Certificate): string | null {
  return /^URI:aether:\/\/([0-9a-f]{32})\/member\//.exec(certificate.subjectAltName ?? "")?.[1] ?? null;
}

const derTags = { bitString: 0x03, utf8String: 0x0c, sequence: 0x30, set: 0x31 };
/** The parts of a request that never change, in DER. */
const fixedParts = {
  version: Buffer.from("020100", "hex"),
  commonName: Buffer.from("0603550403", "hex"),
  noAttributes: Buffer.from("a000", "hex"),
  ecdsaWithSha256: Buffer.from("300a06082a8648ce3d040302", "hex"),
  noUnusedBits: Buffer.of(0),
};

/** PKCS#10 (RFC 2986) for a key of `makeKey`. It is written here, because the library for certificates would stay in an agent's memory. */
export async function certificateRequest(key: string, name: string): Promise<string> {
  const { bitString, utf8String, sequence, set } = derTags;
  const commonName = der(sequence, fixedParts.commonName, der(utf8String, Buffer.from(name)));
  const subject = der(sequence, der(set, commonName));
  const publicKey = createPublicKey(key).export({ type: "spki", format: "der" });
  const info = der(sequence, fixedParts.version, subject, publicKey, fixedParts.noAttributes);
  const signature = der(bitString, fixedParts.noUnusedBits, sign("sha256", info, key));
  const request = der(sequence, info, fixedParts.ecdsaWithSha256, signature);
  const lines = request.toString("base64").match(/.{1,64}/g) ?? [];
  return ["-----BEGIN CERTIFICATE REQUEST-----", ...lines, "-----END CERTIFICATE REQUEST-----"].join("\n");
}

/** One value: its tag, its length in as few bytes as hold it, and its content of less than 64 KiB. */
function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  if (length < 0x80) return Buffer.concat([Buffer.of(tag, length), content]);
  if (length < 0x100) return Buffer.concat([Buffer.of(tag, 0x81, length), content]);
  return Buffer.concat([Buffer.of(tag, 0x82, length >> 8, length & 0xff), content]);
}
