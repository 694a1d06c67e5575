/** What lists, alerts and `aether why` tell of a cloud's certificate. */
import { dayText } from "../../kernel/text/day-text.ts";
import type { World } from "../../kernel/world.ts";
import { isKeptForHandover, type CloudCertificateRow } from "./state.ts";

/** The vendors begin to renew 30 days or more before the end. */
export const overdueMs = 14 * 86_400_000;

export function cloudCertificateState({ status, request }: CloudCertificateRow): "pending" | "issued" | "renewing" | "failed" {
  if (status === null) return "pending";
  if (status.request !== request) return "renewing";
  if (status.certificate === null || status.certificate.state === "failed") return "failed";
  const isBeingAttached = !status.isAttached && status.fault === "";
  return status.certificate.state === "pending" || isBeingAttached ? "pending" : "issued";
}

/** What keeps visitors from getting a valid certificate, now or soon, with what to do about it. Empty if nothing does. */
export function cloudCertificateProblem(world: World, host: string, row: CloudCertificateRow, now: number): string {
  const { status, upload, retiredAt } = row;
  if (status === null) return "";
  const { certificate, fault } = status;
  if (fault === "" && isKeptForHandover(world, host, row)) return handoverProblem(certificate?.notAfter ?? Infinity, now);
  if (retiredAt !== undefined) return fault;
  if (certificate === null) return fault;
  const { state, notAfter, problem, records } = certificate;
  const findings = [problem].filter(Boolean);
  if (state === "pending" && problem === "") findings.push("the cloud has not issued the certificate yet");
  // The alert `certificate-ending` speaks of an uploaded certificate's end.
  if (upload === null && notAfter !== null && notAfter - now < overdueMs)
    findings.push(`the cloud has not renewed the certificate, which ends on ${dayText(notAfter)}`);
  if (findings.length > 0)
    findings.push(...records.map(({ name, type, value }) => `it needs the DNS record ${name} ${type} ${value}`));
  return [fault, ...findings].filter(Boolean).join("; ");
}

function handoverProblem(notAfter: number, now: number): string {
  if (notAfter - now >= overdueMs) return "";
  return (
    `the load balancer's earlier certificate ends on ${dayText(notAfter)}; ` +
    "point the host at the entrances if you have not yet, and then delete that certificate at the cloud"
  );
}
