/** The certificate that a cloud's load balancers show for a host. Ids are hosts. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import { certificates, isRouted } from "../certificate/state.ts";
import type { CloudCertificateEvent, Status, Wanted } from "./events.ts";

export interface CloudCertificateRow extends Wanted {
  /** The index of the entry that last asked for something new. */
  readonly request: number;
  readonly requestedAt: number;
  /** Part of an issued certificate's name at the vendor. */
  readonly attempt: number;
  /** The load balancers that may have this certificate, or a replaced one. */
  readonly balancers: readonly string[];
  readonly status: Status | null;
  /** The vendor's ids of earlier certificates. They serve until their successor is attached. */
  readonly replaced: readonly string[];
  /** When the load balancers first had a certificate for the host. */
  readonly attachedAt?: number;
  /** When its last route went. Absent while a route wants it. */
  readonly retiredAt?: number;
}

export const cloudCertificates: Table<CloudCertificateRow, "vendorId"> = {
  name: "cloud-certificate",
  indexes: { vendorId: (row) => vendorIdsOf(row) },
};

/** More than a load balancer takes by default at Hetzner or AWS, and few enough that polling stays far below the vendors' rate limits. */
export const cloudCertificatesMax = 50;
/** So that one tenant leaves room for the others, also on a load balancer of AWS. */
export const tenantCertificatesMax = 10;
/** A certificate outlives its last route by this, so that a rollback or a renamed service needs no new one. */
export const retiredKeptMs = 3_600_000;
/** Beyond this, `aether cluster destroy` finds the oldest by their labels. */
const replacedMax = 32;

export const vendorIdsOf = ({ status, replaced }: CloudCertificateRow): readonly string[] =>
  status?.certificate == null ? replaced : [...replaced, status.certificate.id];

/**
 * A host that has gone back to the entrances' certificate, as by a rollback, may still have its DNS pointed at the load balancer. The
 * cluster cannot know, so the load balancer keeps the certificate for as long as the vendor calls it valid.
 */
export function isKeptForHandover(world: World, host: string, { retiredAt, balancers, tenant }: CloudCertificateRow): boolean {
  if (retiredAt === undefined || balancers.length === 0) return false;
  const own = world.get(certificates, host);
  return own !== undefined && isRouted(own) && own.row.tenant === tenant;
}

export function evolveCloudCertificate(
  row: CloudCertificateRow | undefined,
  event: CloudCertificateEvent,
  { at, index }: EventContext,
): CloudCertificateRow | undefined {
  const requested = { request: index, requestedAt: at };
  if (event.type === "CloudCertificateWanted") {
    if (row === undefined) return { ...event.wanted, ...requested, attempt: 1, balancers: [], status: null, replaced: [] };
    const { retiredAt, ...kept } = row;
    const isNew = retiredAt !== undefined || !isSameJson(row.upload, event.wanted.upload);
    return { ...kept, ...event.wanted, ...(isNew && requested) };
  }
  if (row === undefined) throw new Error(`${event.type} of ${event.id}, which does not exist`);
  switch (event.type) {
    case "CloudCertificateRequested":
      return { ...row, ...requested, attempt: event.attempt };
    case "CloudCertificateAssigned":
      return { ...row, balancers: event.balancers };
    case "CloudCertificateObserved": {
      const { request, certificate, isAttached, fault } = event;
      const replaced = vendorIdsOf(row).filter((id) => id !== certificate?.id);
      return {
        ...row,
        status: { request, certificate, isAttached, fault },
        replaced: replaced.slice(-replacedMax),
        ...(isAttached && { attachedAt: row.attachedAt ?? at }),
      };
    }
    case "CloudCertificateReleased":
      return { ...row, replaced: row.replaced.filter((id) => id !== event.vendorId) };
    case "CloudCertificateRetired":
      return { ...row, retiredAt: at, status: row.status && { ...row.status, fault: "" } };
    case "CloudCertificateDropped":
      return undefined;
    default:
      throw foreignEvent("cloud-certificate", event);
  }
}
