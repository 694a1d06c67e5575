/** Why routes cannot have `tls = "cloud"`: the place has no such certificates, or visitors would be harmed. */
import { theCluster } from "../../cluster/cluster/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { type Provider, isCloud } from "../../kernel/grammar.ts";
import type { World } from "../../kernel/world.ts";
import { isShownByEntrances } from "../certificate/state.ts";
import { cloudCertificates, cloudCertificatesMax, tenantCertificatesMax } from "../cloud-certificate/state.ts";
import { distrustsItsBalancer, isIpAddress, trustReason } from "../ingress/settings.ts";
import { entrances } from "../ingress/state.ts";
import { cloudTlsKey, hasCloudTls } from "./features.ts";
import { isHttp, routeText } from "./plan.ts";
import type { HttpRoute, Route, Routing } from "./spec.ts";
import { routings } from "./state.ts";

/** ACM puts a certificate's first name into its common name, which RFC 5280 limits. */
const acmHostCharsMax = 64;

export function cloudTlsRefusal(world: World, routes: readonly Route[]): Rejection | undefined {
  const inCloud = routes.filter(hasCloudTls);
  if (inCloud.length === 0) return undefined;
  return (
    providerRefusal(theCluster(world)?.row.provider ?? "local") ??
    hostsRefusal(inCloud) ??
    lengthRefusal(world, inCloud) ??
    trustRefusal(world)
  );
}

/** What is checked only when a person asks for routes. It must not hold up a deployment that is under way, or its rollback. */
export function cloudTlsRequestRefusal(
  world: World,
  id: string,
  { tenant, routes }: Pick<Routing, "tenant" | "routes">,
): Rejection | undefined {
  const inCloud = routes.filter(hasCloudTls);
  return inCloud.length === 0 ? undefined : (countRefusal(world, tenant, inCloud) ?? redirectRefusal(world, id, inCloud));
}

export function providerRefusal(provider: Provider): Rejection | undefined {
  const hint = 'write tls = "acme", so that the entrances get the certificate';
  if (provider === "azure")
    return reject(
      "invalid",
      `${cloudTlsKey} cannot work on Azure, whose Load Balancer passes TCP and shows no certificate`,
      hint,
    );
  return isCloud(provider) ? undefined : reject("invalid", `${cloudTlsKey} needs a cluster at Hetzner, AWS or GCP`, hint);
}

function hostsRefusal(routes: readonly HttpRoute[]): Rejection | undefined {
  const unfit = routes.find(({ host }) => isIpAddress(host) || !host.includes("."));
  return unfit && reject("invalid", `a cloud has no certificate for ${unfit.host}`, "give the route a public DNS name");
}

function lengthRefusal(world: World, routes: readonly HttpRoute[]): Rejection | undefined {
  const long = routes.find(({ host, tls }) => tls === "cloud" && host.length > acmHostCharsMax);
  if (long === undefined || theCluster(world)?.row.provider !== "aws") return undefined;
  const message = `AWS issues no certificate for ${long.host}, which has more than ${acmHostCharsMax} characters`;
  return reject("invalid", message, "use a wildcard host, or add tls_secret to upload your own");
}

function countRefusal(world: World, tenant: string | null, routes: readonly HttpRoute[]): Rejection | undefined {
  const hosts = [...new Set(routes.map(({ host }) => host))];
  const added = hosts.filter((host) => world.get(cloudCertificates, host) === undefined).length;
  if (added === 0) return undefined;
  const byTenant = Map.groupBy(world.all(cloudCertificates), ({ row }) => row.tenant);
  const hint = "use a wildcard host; a certificate counts until it is deleted, an hour or more after its route";
  if (tenant !== null && (byTenant.get(tenant)?.length ?? 0) + added > tenantCertificatesMax)
    return reject("too_many", `a tenant has at most ${tenantCertificatesMax} hosts with ${cloudTlsKey}`, hint);
  // Services that are accepted together can give a tenant more rows than its limit. The leader orders no certificate for those.
  const counts = [...byTenant].map(([owner, { length }]) => (owner === null ? length : Math.min(length, tenantCertificatesMax)));
  if (counts.reduce((sum, count) => sum + count, added) <= cloudCertificatesMax) return undefined;
  return reject("too_many", `a cluster has at most ${cloudCertificatesMax} hosts with ${cloudTlsKey}`, hint);
}

function trustRefusal(world: World): Rejection | undefined {
  const nodes = [...world.all(entrances)].flatMap(({ id, row }) =>
    !row.closing && distrustsItsBalancer(row.settings) ? id : [],
  );
  if (nodes.length === 0) return undefined;
  const names = nodes.toSorted();
  return reject(
    "conflict",
    `${cloudTlsKey} needs the entrance ${names[0]} to trust its load balancer, ${trustReason}`,
    `give the load balancer's network: aether ingress open ${names.join(" ")} --trusted-proxy NETWORK`,
  );
}

/** A cloud may take hours to issue, and a route that serves plain HTTP now would send its visitors nowhere for that long. */
function redirectRefusal(world: World, id: string, routes: readonly HttpRoute[]): Rejection | undefined {
  const before = world.get(routings, id)?.row.routing.routes.filter(isHttp) ?? [];
  const servedPlainly = new Set(before.filter(({ redirectHttps }) => redirectHttps !== true).map(routeText));
  const hasCertificate = (host: string): boolean =>
    world.get(cloudCertificates, host)?.row.attachedAt !== undefined || isShownByEntrances(world, host);
  const early = routes.find(
    (route) => route.redirectHttps === true && servedPlainly.has(routeText(route)) && !hasCertificate(route.host),
  );
  if (early === undefined) return undefined;
  return reject(
    "not_ready",
    `${routeText(early)} would redirect its visitors to HTTPS before the load balancer has its certificate`,
    "deploy it without redirect_https first, and add that key when the certificate is issued: aether ingress tls list",
  );
}
