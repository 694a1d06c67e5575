import type { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:tls";
import { parseAddress } from "@aether/core/internal/kernel/address";

/** The certificate that a server shows, or undefined if none answers. The caller must check its signature. Never rejects. */
export async function readServerCertificate(address: string, timeoutMs: number): Promise<X509Certificate | undefined> {
  const target = parseAddress(address);
  if (target === null) return undefined;
  const socket = connect({ ...target, rejectUnauthorized: false }).on("error", () => undefined);
  try {
    await once(socket, "secureConnect", { signal: AbortSignal.timeout(timeoutMs) });
    return socket.getPeerX509Certificate();
  } catch {
    return undefined;
  } finally {
    socket.destroy();
  }
}

/** The cluster whose CA the certificate names as its issuer, or "". It proves nothing. */
export const claimedClusterName = (certificate: X509Certificate | undefined): string =>
  /^O=(.*)$/m.exec(certificate?.issuer ?? "")?.[1] ?? "";
