/**
 * How a member that was declared lost, and comes back, learns that its cluster was recovered without it. The survivor's new certificate
 * names the old cluster's id. Only the cluster's CA can sign that, and a TLS handshake shows it without any login.
 */
import { casIn, issuerIn } from "../../base/pki/ca-bundle.ts";
import { isRefusal, readIdentity } from "../../base/pki/certificate-identity.ts";
import { hostsOf } from "../../base/pki/validity.ts";
import { readServerCertificate } from "../client/server-certificate.ts";

const timeoutMs = 2_000;

/** A host name, because renewals keep those. Names below .invalid never resolve (RFC 6761). */
export const successorName = (oldClusterId: string): string => `${oldClusterId}.recovered.invalid`;

/** Whether the member at this address belongs to a cluster that was recovered from `clusterId`. `ca` is PEM. Never rejects. */
export async function isSuccessorAt(address: string, clusterId: string, ca: string): Promise<boolean> {
  const certificate = await readServerCertificate(address, timeoutMs);
  // The dates do not matter, because a recovery is never taken back.
  if (certificate === undefined || issuerIn(casIn(ca), certificate) === undefined) return false;
  const holder = readIdentity(certificate, null, () => false, null);
  const isOtherMember = !isRefusal(holder) && holder.role === "member" && holder.clusterId !== clusterId;
  return isOtherMember && hostsOf(certificate).includes(successorName(clusterId));
}
