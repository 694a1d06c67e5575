/** When a certificate is to be renewed: in the last third of its life, and whenever its dates do not include the present. */
import type { X509Certificate } from "node:crypto";

/** `due`: valid, and in the last third. `notYet`: made while a clock ran ahead, or this one is behind. */
export type Validity = "sound" | "due" | "expired" | "notYet";

const dayMs = 86_400_000;

/** `now`: Unix milliseconds. */
export function checkValidity(certificate: X509Certificate, now: number): Validity {
  const from = certificate.validFromDate.getTime();
  const until = certificate.validToDate.getTime();
  if (now < from) return "notYet";
  if (now >= until) return "expired";
  return now >= until - (until - from) / 3 ? "due" : "sound";
}

export const isValidAt = (certificate: X509Certificate, now: number): boolean =>
  ["sound", "due"].includes(checkValidity(certificate, now));

/** Whole days from issue to end, as they were asked for: the hour before the issue does not count. */
export function lifetimeDays(certificate: X509Certificate): number {
  return Math.max(1, Math.floor((certificate.validToDate.getTime() - certificate.validFromDate.getTime()) / dayMs));
}

/** The DNS names and IP addresses that a certificate was issued for. */
export function hostsOf(certificate: X509Certificate): readonly string[] {
  return (certificate.subjectAltName ?? "").split(", ").flatMap((part) => /^(?:DNS|IP Address):(.+)$/.exec(part)?.[1] ?? []);
}
