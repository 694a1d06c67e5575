/** When an ACME server wants a certificate renewed (RFC 9773, ARI). It advises a time in the past for one that it is about to revoke. */
import { hash, X509Certificate } from "node:crypto";
import { exchange } from "@aether/cloud/internal/http/outbound";
import type { AcmeServer } from "@aether/core/internal/delivery/certificate/events";

const limits = { withinMs: 20_000, bytesMax: 256 * 1024 };

/** Of the first certificate in the PEM (section 4.1). Undefined if it does not name its authority's key. */
export async function computeCertificateId(pem: string): Promise<string | undefined> {
  await import("reflect-metadata");
  const x509 = await import("@peculiar/x509");
  const { raw, serialNumber } = new X509Certificate(pem);
  const keyId = new x509.X509Certificate(raw).getExtension(x509.AuthorityKeyIdentifierExtension)?.keyId;
  // As in DER, where a first bit of 1 would mean a negative number.
  const serial = /^[89a-f]/i.test(serialNumber) ? `00${serialNumber}` : serialNumber;
  return keyId && [keyId, serial].map((hex) => Buffer.from(hex, "hex").toString("base64url")).join(".");
}

/** Undefined if the server gives no advice. */
export async function fetchRenewalTime(
  server: AcmeServer,
  certificateId: string,
  signal: AbortSignal,
): Promise<number | undefined> {
  const read = async (url: string) => {
    const request = { method: "GET", headers: { "user-agent": "aether" }, signal, ca: server.ca ?? undefined, ...limits };
    const { status, body } = await exchange(url, request);
    if (status !== 200) throw new Error(`${url} answers with status ${status}`);
    return JSON.parse(body.toString()) as { renewalInfo?: string; suggestedWindow?: { start: string; end: string } };
  };
  const { renewalInfo } = await read(server.directory);
  if (renewalInfo?.startsWith("https://") !== true) return undefined;
  const { suggestedWindow } = await read(`${renewalInfo.replace(/\/$/, "")}/${certificateId}`);
  const start = Date.parse(suggestedWindow?.start ?? "");
  const end = Date.parse(suggestedWindow?.end ?? "");
  // Spread over the window, and the same for each leader.
  const share = hash("sha256", certificateId, "buffer").readUInt16BE() / 2 ** 16;
  return start < end ? Math.floor(start + share * (end - start)) : undefined;
}
