/** The certificate of a host that is routed with TLS. Ids are hosts. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { AcmeServer, CertificateEvent, Inspection, Wanted } from "./events.ts";
import type { CertificateView } from "./view.ts";
import type { AnyZone, ChallengeRecord } from "./zone-events.ts";

export interface CertificateRow extends Wanted {
  readonly issued: {
    readonly issuer: string;
    readonly notBefore: number;
    readonly notAfter: number;
    readonly revision: number;
  } | null;
  readonly challenge: CertificateView["challenge"];
  /** The last failed attempt. `count` is the number of consecutive failures with this issuer. */
  readonly failure: {
    readonly issuer: string;
    readonly message: string;
    readonly count: number;
    readonly at: number;
    readonly retryAfterMs?: number;
  } | null;
  /** `orders` counts the renewals that were ordered by hand. `isOrdered`: the last of them is still to be done. */
  readonly orders: number;
  readonly isOrdered: boolean;
  /** Of a certificate that a user supplies. Read it with `inspectionOf`. */
  readonly inspected?: { readonly revision: number; readonly inspection: Inspection };
  /** When its last route went. Absent while a route wants it. */
  readonly retiredAt?: number;
}

export const certificates: Table<CertificateRow, "secret"> = {
  name: "certificate",
  indexes: { secret: (row) => [pathOf(row.secret)] },
  // A certificate without a route is kept until its order has ended and it has expired.
  due({ retiredAt, challenge, issued }) {
    if (retiredAt === undefined) return null;
    return Math.max(challenge === null ? 0 : retiredAt + openOrderMs, issued?.notAfter ?? 0);
  },
};

/** Longer than any order takes. */
export const openOrderMs = 600_000;

export const acmeServers: Table<AcmeServer> = { name: "acme" };

export interface AcmeZoneRow {
  readonly zone: AnyZone;
  /** The TXT records that the leader may have added, and has not removed yet. */
  readonly records: readonly ChallengeRecord[];
}
export const acmeZones: Table<AcmeZoneRow> = { name: "acme-zone" };

export const acmeAccountPath = "entrances/acme-account";

/** The path in a secret reference, without its `@version` or `#field`. */
export const pathOf = (reference: string): string => reference.replace(/[@#].*/s, "");

export const isRouted = ({ row }: { readonly row: CertificateRow }): boolean => row.retiredAt === undefined;

export function isShownByEntrances(world: World, host: string): boolean {
  const stored = world.get(certificates, host);
  return stored !== undefined && isRouted(stored);
}

/** Changes whenever the secret is to be read again. The cluster does not see a change in an outside store, so a renewal by hand counts too. */
export const secretRevisionOf = ({ revision, orders }: CertificateRow): number => revision + orders;

/** Null until the leader has read the secret's present value. */
export const inspectionOf = (row: CertificateRow): Inspection | null =>
  row.inspected?.revision === secretRevisionOf(row) ? row.inspected.inspection : null;

export function evolveCertificate(
  row: CertificateRow | undefined,
  event: CertificateEvent,
  { at }: EventContext,
): CertificateRow | undefined {
  if (event.type === "HostCertificateWanted") {
    const fresh = { issued: null, challenge: null, failure: null, orders: 0, isOrdered: false };
    if (row?.secret !== event.wanted.secret) return { ...fresh, ...event.wanted };
    const { retiredAt: _, ...kept } = row;
    return { ...kept, ...event.wanted };
  }
  if (row === undefined) throw new Error(`${event.type} of ${event.id}, which does not exist`);
  switch (event.type) {
    case "HostCertificateChallenged":
      return { ...row, challenge: event.challenge };
    case "HostCertificateIssued": {
      const { issuer, notBefore, notAfter, revision } = event;
      return {
        ...row,
        revision,
        issued: { issuer, notBefore, notAfter, revision },
        challenge: null,
        failure: null,
        isOrdered: false,
      };
    }
    case "HostCertificateFailed": {
      const { issuer, message, retryAfterMs } = event;
      return {
        ...row,
        challenge: null,
        failure: {
          issuer,
          message,
          count: row.failure?.issuer === issuer ? row.failure.count + 1 : 1,
          at,
          ...(retryAfterMs !== undefined && { retryAfterMs }),
        },
      };
    }
    case "HostCertificateRenewalOrdered":
      return { ...row, failure: null, orders: row.orders + 1, isOrdered: row.source !== "secret" };
    case "HostCertificateInspected":
      return { ...row, inspected: { revision: event.revision, inspection: event.inspection } };
    case "HostCertificateRetired":
      return { ...row, retiredAt: at };
    case "HostCertificateDropped":
      return undefined;
    default:
      throw foreignEvent("certificate", event);
  }
}
