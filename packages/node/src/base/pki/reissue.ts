/** A certificate again, with fresh dates: for the same holder, hosts, lifetime and key, so that only one file changes. */
import { X509Certificate } from "node:crypto";
import { casIn, issuerIn } from "./ca-bundle.ts";
import { isRefusal, readIdentity } from "./certificate-identity.ts";
import type { ClusterCa } from "./cluster-ca.ts";
import { hostsOf, isValidAt, lifetimeDays } from "./validity.ts";

/**
 * Resolves with the PEM. `until` fixes its end, in Unix milliseconds.
 * Throws a RangeError when `old` is of no CA that this one trusts, or the clock is outside of the CA's life.
 */
export async function reissue(ca: ClusterCa, old: X509Certificate, until?: number): Promise<string> {
  const root = new X509Certificate(ca.certificate);
  // A computer that has lost its time must not replace a good certificate.
  if (!isValidAt(root, Date.now())) throw new RangeError("this computer's clock is outside of the life of the CA");
  if (issuerIn(casIn(ca.trusted ?? ca.certificate), old) === undefined) throw new RangeError("the certificate is of another CA");
  const who = readIdentity(old, null, () => false, null);
  if (isRefusal(who)) throw new RangeError(`this certificate cannot be issued again: ${who.detail}`);
  const { clusterId, role, name, issue, isScoped = false } = who;
  const request = {
    clusterId,
    role,
    name,
    isScoped,
    hosts: hostsOf(old),
    days: lifetimeDays(old),
    ...(issue === undefined ? {} : { issue }),
    ...(until === undefined ? {} : { until }),
  };
  return ca.certify(request, old.publicKey.export({ type: "spki", format: "pem" }));
}
