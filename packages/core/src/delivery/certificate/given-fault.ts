/** Why visitors would refuse a certificate that a user has supplied. */
import { dayText } from "../../kernel/text/day-text.ts";
import type { Inspection } from "./events.ts";

/** Completes "the certificate …". Null if it is good for `host` now. */
export function givenFault(inspection: Inspection, host: string, now: number): string | null {
  if (inspection.kind === "unusable") return `is unusable: ${inspection.fault}`;
  if (!inspection.coversHost) return `does not name ${host}`;
  if (now >= inspection.notAfter) return `has expired on ${dayText(inspection.notAfter)}`;
  if (now < inspection.notBefore) return `is not valid before ${dayText(inspection.notBefore)}`;
  return null;
}
