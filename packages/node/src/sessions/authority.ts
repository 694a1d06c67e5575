/** The cluster's CA, as far as agents need it. */
import { createPublicKey, type KeyObject } from "node:crypto";
import { keyDigest } from "../agent/keys.ts";
import type { ClusterCa } from "../identity/cluster-ca.ts";
import { certificateDays, type AgentKey, type Authority } from "./ports.ts";

export const agentKeyOf = (key: KeyObject): AgentKey => ({
  digest: keyDigest(key),
  publicKey: key.export({ type: "spki", format: "pem" }).toString(),
});

/** Opens the CA at the first use, and again after a failure. */
export function keepAuthority(clusterId: string, open: () => Promise<ClusterCa>): () => Promise<Authority> {
  let kept: Promise<Authority> | null = null;
  const authorityOf = (ca: ClusterCa): Authority => ({
    ca: ca.certificate,
    readRequest,
    certify: (name, publicKey) => ca.certify({ clusterId, role: "agent", name, hosts: [], days: certificateDays }, publicKey),
    sign: async (statement) => ca.sign(statement),
  });
  return () =>
    (kept ??= open().then(authorityOf, (error: Error) => {
      kept = null;
      throw new Error(`this member cannot sign certificates: ${error.message}`);
    }));
}

async function readRequest(pem: string): Promise<AgentKey | null> {
  const x509 = await import("@peculiar/x509");
  try {
    const request = new x509.Pkcs10CertificateRequest(pem);
    const key = createPublicKey({ key: Buffer.from(request.publicKey.rawData), type: "spki", format: "der" });
    return key.asymmetricKeyDetails?.namedCurve === "prime256v1" && (await request.verify()) ? agentKeyOf(key) : null;
  } catch {
    return null;
  }
}
