/** The cluster's CA, as far as agents need it. */
import { createPublicKey, hash, type KeyObject } from "node:crypto";
import type { ClusterCa } from "../../base/pki/cluster-ca.ts";
import { certificateDays, type AgentKey, type Authority } from "./ports.ts";

/** The DER of every P-256 SubjectPublicKeyInfo up to its coordinates (RFC 5480, uncompressed). */
const p256Head = Buffer.from("3059301306072a8648ce3d020106082a8648ce3d03010703420004", "hex");

/** Runs for each handshake, so it avoids OpenSSL 3's slow DER and PEM encoders. */
export function toAgentKey(key: KeyObject): AgentKey {
  const { x, y } = isP256(key) ? key.export({ format: "jwk" }) : {};
  const der =
    x === undefined || y === undefined
      ? key.export({ type: "spki", format: "der" })
      : Buffer.concat([p256Head, Buffer.from(x, "base64url"), Buffer.from(y, "base64url")]);
  const lines = der.toString("base64").match(/.{1,64}/g) ?? [];
  return {
    digest: hash("sha256", der),
    publicKey: ["-----BEGIN PUBLIC KEY-----", ...lines, "-----END PUBLIC KEY-----\n"].join("\n"),
  };
}

const isP256 = (key: KeyObject): boolean => key.asymmetricKeyDetails?.namedCurve === "prime256v1";

/** Opens the CA at the first use, and again after a failure or when `version` has changed. */
export function keepAuthority(
  clusterId: string,
  open: () => Promise<ClusterCa>,
  version: () => unknown,
): () => Promise<Authority> {
  let kept: Promise<Authority> | null = null;
  let keptVersion: unknown;
  const createAuthority = (ca: ClusterCa): Authority => ({
    ca: ca.trusted ?? ca.certificate,
    readRequest,
    certify: (name, publicKey) => ca.certify({ clusterId, role: "agent", name, hosts: [], days: certificateDays }, publicKey),
    sign: async (statement) => ca.sign(statement),
  });
  return () => {
    if (keptVersion !== version()) {
      keptVersion = version();
      kept = null;
    }
    return (kept ??= open().then(createAuthority, (error: Error) => {
      kept = null;
      throw new Error(`this member cannot sign certificates: ${error.message}`);
    }));
  };
}

async function readRequest(pem: string): Promise<AgentKey | null> {
  const x509 = await import("@peculiar/x509");
  try {
    const request = new x509.Pkcs10CertificateRequest(pem);
    const key = createPublicKey({ key: Buffer.from(request.publicKey.rawData), type: "spki", format: "der" });
    return isP256(key) && (await request.verify()) ? toAgentKey(key) : null;
  } catch {
    return null;
  }
}
