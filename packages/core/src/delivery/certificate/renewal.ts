/** When a certificate is renewed, and how long a failed attempt waits. */
import type { CertificateRow } from "./state.ts";

const hourMs = 3_600_000;
const dayMs = 86_400_000;

/**
 * When this issuer should be asked: at once, in the last third of the certificate's life, or at `advisedAt` if that is sooner; later after a
 * failure. Half of a short life, and the pauses, are from Let's Encrypt's integration guide.
 */
export function renewalAt(row: CertificateRow, issuer: string, advisedAt = Infinity): number {
  const { issued, failure, isOrdered, revision } = row;
  const isCurrent = issued?.issuer === issuer && issued.revision === revision && !isOrdered;
  const lifeMs = isCurrent ? issued.notAfter - issued.notBefore : 0;
  const due = isCurrent ? Math.min(advisedAt, issued.notAfter - Math.floor(lifeMs / (lifeMs < 10 * dayMs ? 2 : 3))) : 0;
  return Math.max(due, failure?.issuer === issuer ? failure.at + retryMs(row, failure) : 0);
}

/**
 * Whether a member issued the certificate while its clock was ahead, so that visitors refuse it as not yet valid. The dates of an ACME server
 * are right, and if they lie ahead, the cluster's clock is behind.
 */
export const isPostdated = ({ source, issued }: CertificateRow, now: number): boolean =>
  source === "cluster" && issued !== null && issued.notBefore > now;

/** Let's Encrypt allows five failed validations of a host in an hour, and pauses a host that goes on failing more than once a day. */
function retryMs(
  { source, issued }: CertificateRow,
  { count, at, retryAfterMs = 0 }: NonNullable<CertificateRow["failure"]>,
): number {
  // A certificate that still serves gets more attempts as its end nears.
  const leftMs = issued !== null && issued.notAfter > at ? issued.notAfter - at : Infinity;
  const longestMs = source === "acme" ? Math.min(dayMs, Math.max(hourMs, Math.floor(leftMs / 4))) : hourMs;
  return Math.max(retryAfterMs, Math.min(longestMs, 30_000 * 4 ** (count - 1)));
}
