/** The rules and the controller of host certificates: every host that is routed with TLS has a row, and its key is kept as a secret. */
import { reject } from "../../kernel/command.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { cloudCertificates } from "../cloud-certificate/state.ts";
import { isHttp } from "../routing/plan.ts";
import type { Tls } from "../routing/spec.ts";
import { routings } from "../routing/state.ts";
import { SecretRemoved, SecretSet } from "../../workloads/secret/events.ts";
import { sealedAt, secrets } from "../../workloads/secret/state.ts";
import { storeFor } from "../../workloads/secret-store/state.ts";
import { inTenant } from "../../workloads/spec/secrets.ts";
import {
  FailCertificate,
  PublishChallenge,
  RecordAcmeAccount,
  RecordCertificate,
  RecordInspection,
  RenewCertificate,
  SyncCertificate,
} from "./commands.ts";
import * as events from "./events.ts";
import {
  openOrderMs,
  acmeAccountPath,
  certificates,
  inspectionOf,
  pathOf,
  secretRevisionOf,
  type CertificateRow,
} from "./state.ts";

const noCertificate = (host: string) => reject("not_found", `no route of ${host} has TLS`, "see: aether ingress tls list");
const ifWanted = (world: World, host: string, event: DomainEvent) =>
  world.get(certificates, host) === undefined ? noCertificate(host) : { events: [event] };

export const certificateRules = [
  SyncCertificate.decidedBy((world, { id }, { at }) => ({ events: syncEvents(world, id, at) })),
  PublishChallenge.decidedBy((world, { id, challenge }) =>
    ifWanted(world, id, events.CertificateChallenged.of(id, { challenge })),
  ),
  FailCertificate.decidedBy((world, { id, issuer, message, retryAfterMs }) => {
    const pause = retryAfterMs !== undefined ? { retryAfterMs } : {};
    return ifWanted(world, id, events.CertificateFailed.of(id, { issuer, message, ...pause }));
  }),
  RenewCertificate.decidedBy((world, { id }) => {
    const isRetired = world.get(certificates, id)?.row.retiredAt !== undefined;
    return isRetired ? noCertificate(id) : ifWanted(world, id, events.CertificateRenewalOrdered.of(id, {}));
  }),
  RecordInspection.decidedBy((world, { id, secret, revision, inspection }) => {
    const row = world.get(certificates, id)?.row;
    const isCurrent = row?.secret === secret && secretRevisionOf(row) === revision;
    if (!isCurrent || inspectionOf(row) !== null) return { events: [] };
    return { events: [events.CertificateInspected.of(id, { revision, inspection })] };
  }),
  RecordCertificate.decidedBy((world, { id, source, sealed, issuer, notBefore, notAfter }) => {
    const row = world.get(certificates, id)?.row;
    if (row?.source !== source) return reject("stale", `${id} wants another certificate by now`);
    const revision = (world.get(secrets, row.secret)?.row.changes[0].revision ?? 0) + 1;
    return {
      events: [SecretSet.of(row.secret, { sealed }), events.CertificateIssued.of(id, { issuer, notBefore, notAfter, revision })],
    };
  }),
  RecordAcmeAccount.decidedBy((world, { sealed }) => ({
    events: sealedAt(world, acmeAccountPath) === undefined ? [SecretSet.of(acmeAccountPath, { sealed })] : [],
  })),
];

/** A secret's path cannot have a star, so it becomes an underscore, which no host has. A path has at most 256 characters; a host may have 253. */
const issuedPath = (host: string): string => `entrances/issued/${host.replace("*", "_")}`;
export const hostCharsMax = 256 - issuedPath("").length;

function findWantedCertificate(world: World, host: string, now: number): events.Wanted | undefined {
  for (const { id: routing, row } of world.by(routings, "host", host)) {
    const tls = row.routing.routes.filter(isHttp).find((route) => route.host === host && route.tls !== undefined)?.tls;
    if (tls === undefined) continue;
    const { tenant } = row.routing;
    const origin = tls === "cloud" ? findFormerOrigin(world, host, tenant, now) : originOf(host, tls, tenant);
    if (origin === undefined) return undefined;
    const { source, secret } = origin;
    const held = world.get(secrets, pathOf(secret))?.row;
    return { source, tenant, routing, secret, revision: held?.sealed == null ? 0 : held.changes[0].revision };
  }
  return undefined;
}

type Origin = Pick<events.Wanted, "source" | "secret">;

const originOf = (host: string, tls: Exclude<Tls, "cloud">, tenant: string | null): Origin =>
  typeof tls === "string"
    ? { source: tls, secret: issuedPath(host) }
    : { source: "secret", secret: inTenant(tls.secret, tenant) };

/**
 * A host that moves to the cloud's certificate keeps its own, because its DNS may still point at the entrances and the cluster cannot know.
 * `certificate-ending` has fired before that certificate ends.
 */
function findFormerOrigin(world: World, host: string, tenant: string | null, now: number): Origin | undefined {
  const row = world.get(certificates, host)?.row;
  if (row === undefined || row.retiredAt !== undefined || row.tenant !== tenant) return undefined;
  const isAttached = world.get(cloudCertificates, host)?.row.attachedAt !== undefined;
  return isAttached && hasEnded(world, row, now) ? undefined : row;
}

/** Whether the certificate serves nobody, and nothing is about to replace it. */
function hasEnded(world: World, row: CertificateRow, now: number): boolean {
  if (row.source !== "secret") return row.failure !== null && now >= (row.issued?.notAfter ?? 0);
  const path = pathOf(row.secret);
  if (sealedAt(world, path) === undefined && storeFor(world, path) === undefined) return true;
  const inspection = inspectionOf(row);
  return inspection?.kind === "read" && now >= inspection.notAfter;
}

function syncEvents(world: World, host: string, now: number): readonly DomainEvent[] {
  const row = world.get(certificates, host)?.row;
  const wanted = findWantedCertificate(world, host, now);
  if (row === undefined) return wanted === undefined ? [] : [events.CertificateWanted.of(host, { wanted })];

  const dropping = [...keyRemoval(world, row), events.CertificateDropped.of(host, {})];
  if (wanted === undefined) {
    if (!isWorthKeeping(world, row, now)) return dropping;
    return row.retiredAt === undefined ? [events.CertificateRetired.of(host, {})] : [];
  }

  const wanting = events.CertificateWanted.of(host, { wanted });
  if (row.retiredAt !== undefined) {
    const isReusable = row.tenant === wanted.tenant && row.source === wanted.source;
    return isReusable ? [wanting] : [...dropping, wanting];
  }
  if (row.secret !== wanted.secret) return [...keyRemoval(world, row), wanting];
  const isSame = (Object.keys(wanted) as (keyof events.Wanted)[]).every((key) => row[key] === wanted[key]);
  return isSame ? [] : [wanting];
}

/** Only a key that the cluster has made: a user's secret stays the user's. */
function keyRemoval(world: World, { source, secret }: CertificateRow): readonly DomainEvent[] {
  return source !== "secret" && sealedAt(world, secret) !== undefined ? [SecretRemoved.of(secret, {})] : [];
}

/**
 * Whether a certificate outlives its last route. Let's Encrypt issues only five for one name in seven days
 * (https://letsencrypt.org/docs/rate-limits/), so ordering one for each attempt at a first deployment would leave the site without HTTPS.
 * The cluster's own authority has no limit.
 */
function isWorthKeeping(world: World, row: CertificateRow, now: number): boolean {
  if (row.source !== "acme") return false;
  const isOrderOpen = row.challenge !== null && now < (row.retiredAt ?? now) + openOrderMs;
  const isValid = row.issued !== null && now < row.issued.notAfter && sealedAt(world, row.secret) !== undefined;
  return isOrderOpen || isValid;
}

export const certificateController: Controller = {
  name: "host-certificates",
  reconcile(world, wakeup, now) {
    const needsSync = (host: string): boolean => syncEvents(world, host, now).length > 0;
    const known = reviewEach(world, wakeup, [certificates], (host) => (needsSync(host) ? [host] : []));
    const routed = reviewEach(world, wakeup, [routings], (id) => {
      const routes =
        world
          .get(routings, id)
          ?.row.routing.routes.filter(isHttp)
          .filter(({ tls }) => tls !== undefined) ?? [];
      return routes.map(({ host }) => host).filter(needsSync);
    });
    return [...new Set([...known, ...routed])].toSorted().map((host) => SyncCertificate.of(host, {}));
  },
};
