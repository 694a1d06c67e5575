/** The rules and the controller of a cloud's certificates: every host whose route has `tls = "cloud"` has a row. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject, type Decision } from "../../kernel/command.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { inTenant } from "../../workloads/spec/secrets.ts";
import { certificates, isShownByEntrances, secretRevisionOf } from "../certificate/state.ts";
import { hasCloudTls } from "../routing/features.ts";
import { routings } from "../routing/state.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { cloudCertificates, cloudCertificatesMax, isKeptForHandover } from "./state.ts";

const noCertificate = (host: string) =>
  reject("not_found", `no route of ${host} has tls = "cloud"`, "see: aether ingress tls list");

export const cloudCertificateRules = [
  commands.SyncCloudCertificate.decidedBy((world, { id }) => ({ events: syncEvents(world, id) })),
  commands.RequestCloudCertificate.decidedBy((world, { id }) => {
    const row = world.get(cloudCertificates, id)?.row;
    if (row === undefined || row.retiredAt !== undefined) return noCertificate(id);
    const { certificate } = row.status ?? {};
    const hasFailed = certificate?.request === row.request && certificate.state === "failed";
    return { events: [events.CloudCertificateRequested.of(id, { attempt: row.attempt + Number(hasFailed) })] };
  }),
  commands.AssignCloudCertificate.decidedBy((world, { id, balancers }) => {
    const row = world.get(cloudCertificates, id)?.row;
    if (row === undefined) return noCertificate(id);
    const added = balancers.filter((name) => !row.balancers.includes(name));
    if (added.length === 0) return nothing;
    const all = [...row.balancers, ...added].slice(-events.balancersMax);
    return { events: [events.CloudCertificateAssigned.of(id, { balancers: all })] };
  }),
  // The receipt of an earlier request counts too: it may name a certificate that must be deleted later.
  commands.RecordCloudCertificate.decidedBy((world, { id, request, certificate, isAttached, fault }) => {
    const row = world.get(cloudCertificates, id)?.row;
    if (row === undefined) return noCertificate(id);
    const status = { request, certificate, isAttached, fault };
    return isSameJson(row.status, status) ? nothing : { events: [events.CloudCertificateObserved.of(id, status)] };
  }),
  commands.ReleaseCloudCertificate.decidedBy((world, { id, vendorId }) =>
    world.get(cloudCertificates, id)?.row.replaced.includes(vendorId) === true
      ? { events: [events.CloudCertificateReleased.of(id, { vendorId })] }
      : nothing,
  ),
  commands.AdoptCloudCertificate.decidedBy(decideAdopt),
  // A route that has come back meanwhile keeps the row. The leader then finds its certificate gone, and orders another.
  commands.DropCloudCertificate.decidedBy((world, { id }) =>
    world.get(cloudCertificates, id)?.row.retiredAt === undefined
      ? nothing
      : { events: [events.CloudCertificateDropped.of(id, {})] },
  ),
];

/** Leaves the row as the rollback has left it in the earlier cluster. */
function decideAdopt(world: World, { id, balancers, certificate }: typeof commands.AdoptCloudCertificate.Type): Decision {
  const own = world.get(certificates, id)?.row;
  // Without a load balancer, the row would not count as a handover, and the certificate would be deleted.
  if (own === undefined || !awaitsHandover(world, id) || balancers.length === 0) return nothing;
  const status = { request: certificate.request, certificate, isAttached: true, fault: "" };
  const observed = events.CloudCertificateObserved.of(id, status);
  if (world.get(cloudCertificates, id) !== undefined) return { events: [observed] };
  if (world.count(cloudCertificates) >= cloudCertificatesMax)
    return reject(
      "too_many",
      `the cluster has ${cloudCertificatesMax} certificates of the cloud`,
      "see: aether ingress tls list",
    );
  return {
    events: [
      events.CloudCertificateWanted.of(id, { wanted: { tenant: own.tenant, routing: own.routing, upload: null } }),
      events.CloudCertificateAssigned.of(id, { balancers }),
      observed,
      events.CloudCertificateRetired.of(id, {}),
    ],
  };
}

/** Whether the entrances serve the host, and a certificate that the load balancers have for it would be kept. */
export function awaitsHandover(world: World, host: string): boolean {
  const row = world.get(cloudCertificates, host)?.row;
  if (row !== undefined) return isKeptForHandover(world, host, row);
  return isShownByEntrances(world, host) && findWanted(world, host) === undefined;
}

function findWanted(world: World, host: string): events.Wanted | undefined {
  for (const { id: routing, row } of world.by(routings, "host", host)) {
    const { tenant, routes } = row.routing;
    const tls = routes.filter(hasCloudTls).find((route) => route.host === host)?.tls;
    if (tls === undefined) continue;
    if (typeof tls === "string") return { tenant, routing, upload: null };
    const secret = inTenant(tls.secret, tenant);
    const given = world.get(certificates, host)?.row;
    return { tenant, routing, upload: { secret, revision: given?.secret === secret ? secretRevisionOf(given) : 0 } };
  }
  return undefined;
}

function syncEvents(world: World, host: string): readonly DomainEvent[] {
  const row = world.get(cloudCertificates, host)?.row;
  const wanted = findWanted(world, host);
  const isRouted = row !== undefined && row.retiredAt === undefined;
  if (wanted === undefined) return isRouted ? [events.CloudCertificateRetired.of(host, {})] : [];
  const isSame = isRouted && isSameJson(wanted, { tenant: row.tenant, routing: row.routing, upload: row.upload });
  return isSame ? [] : [events.CloudCertificateWanted.of(host, { wanted })];
}

export const cloudCertificateController: Controller = {
  name: "cloud-certificates",
  reconcile(world, wakeup) {
    const needsSync = (host: string): boolean => syncEvents(world, host).length > 0;
    const known = reviewEach(world, wakeup, [cloudCertificates], (host) => (needsSync(host) ? [host] : []));
    const routed = reviewEach(world, wakeup, [routings], (id) => {
      const routes = world.get(routings, id)?.row.routing.routes.filter(hasCloudTls) ?? [];
      return routes.map(({ host }) => host).filter(needsSync);
    });
    return [...new Set([...known, ...routed])].toSorted().map((host) => commands.SyncCloudCertificate.of(host, {}));
  },
};
