/** What a person who deploys must know of a service's routes. */
import { chooseChallenge } from "../certificate/challenge-choice.ts";
import { acmeServers, pathOf } from "../certificate/state.ts";
import { cloudCertificates } from "../cloud-certificate/state.ts";
import type { World } from "../../kernel/world.ts";
import type { Content } from "../release/release.ts";
import { portOfRoute } from "../release/route-ports.ts";
import { isAsStrict, isGuarded } from "../routing/guards.ts";
import { isHttp, routeText } from "../routing/plan.ts";
import type { Route } from "../routing/spec.ts";
import { routings } from "../routing/state.ts";
import { storeFor } from "../../workloads/secret-store/state.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { inTenant } from "../../workloads/spec/secrets.ts";
import { services } from "./state.ts";
import { hiddenVisitorWarnings } from "../ingress/hidden-visitors.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { nameOfWorkload } from "../../workloads/names/resolve.ts";

/** Warns of a missing ACME server or TLS secret. It does not refuse: the secret may be in an outside store, and both can be added later. */
export const tlsWarnings = (world: World, { routes, spec }: Content, comingSecrets: readonly string[]): readonly string[] =>
  routes.filter(isHttp).flatMap(({ host, tls }) => {
    if (tls === "acme" && world.count(acmeServers) === 0)
      return (
        `${host} gets no certificate, since no ACME server is named; ` +
        `an operator of the cluster names one: aether ingress tls acme URL --email ADDRESS --agree-terms`
      );
    if (tls === "cloud" && world.get(cloudCertificates, host)?.row.status?.isAttached !== true)
      return `the cloud has yet to issue the certificate of ${host}; for the DNS record that it may need: aether ingress tls list`;
    const challenge = tls === "acme" ? chooseChallenge(world, host, spec.tenant ?? null) : undefined;
    if (challenge?.kind === "none") return `${host} gets no certificate: ${challenge.why}`;
    const path = typeof tls === "object" ? pathOf(inTenant(tls.secret, spec.tenant)) : undefined;
    return path === undefined || comingSecrets.includes(path) || sealedAt(world, path) !== undefined
      ? []
      : `${host} gets no certificate, since the cluster has no secret ${path}; ` +
          `unless an outside store has it: aether secret set ${path} @CHAIN-AND-KEY.pem`;
  });

/** Warns of an allow list that admits nobody, of a missing or unencrypted password, and of another route that leads around a guard. */
export function guardWarnings(world: World, { routes, spec }: Content, comingSecrets: readonly string[]): readonly string[] {
  const { ports } = spec.template;
  return routes.filter(isGuarded).flatMap((guarded) => {
    const allowed = { clause: `the route ${routeText(guarded)} allows`, networks: guarded.allow ?? [] };
    const bypasses = routes.filter(
      (other) =>
        portOfRoute(ports, other) === portOfRoute(ports, guarded) &&
        !isAsStrict(other, guarded) &&
        reachesPathsOf(other, guarded),
    );
    return [
      ...hiddenVisitorWarnings(theCluster(world)?.row.configuration, [allowed]),
      ...passwordWarnings(world, guarded, spec.tenant, comingSecrets),
      ...bypasses.map(
        (other) =>
          `the route ${routeText(other)} leads to the same port as ${routeText(guarded)}, without its guard; ` +
          `give it the same allow and password_secret, unless the program tells them apart`,
      ),
    ];
  });
}

function passwordWarnings(
  world: World,
  route: Route,
  tenant: string | undefined,
  comingSecrets: readonly string[],
): readonly string[] {
  if (!isHttp(route) || route.passwordSecret === undefined) return [];
  const path = inTenant(route.passwordSecret, tenant);
  const warnings: string[] = [];
  if (!comingSecrets.includes(path) && (sealedAt(world, path) ?? storeFor(world, path)) === undefined)
    warnings.push(
      `${routeText(route)} answers 503, since the cluster has no secret ${path}; give it lines USER:PASSWORD: aether secret set ${path} -`,
    );
  // Names below localhost never leave the visitor's computer.
  if (route.tls === undefined && route.redirectHttps !== true && !/(?:^|\.)localhost$/.test(route.host))
    warnings.push(
      `the password of ${routeText(route)} crosses the network unencrypted; ` +
        `add tls, or redirect_https if a load balancer ends TLS`,
    );
  return warnings;
}

/** Whether an instance can get, through `other`, a request for a path that `guarded` is to protect. */
function reachesPathsOf(other: Route, guarded: Route): boolean {
  if (!isHttp(other) || !isHttp(guarded)) return true;
  if (other.redirectHost !== undefined && other.redirectHost !== other.host) return false;
  if (other.stripPrefix === true) return true;
  const protectedPath = guarded.stripPrefix === true ? "/" : guarded.path;
  // On one host the longest path wins, so an open route above or below a guarded one is meant.
  if (other.host === guarded.host) return protectedPath !== guarded.path;
  return isAtOrBelow(protectedPath, other.path) || isAtOrBelow(other.path, protectedPath);
}

const isAtOrBelow = (path: string, prefix: string): boolean => prefix === "/" || `${path}/`.startsWith(`${prefix}/`);

/** A hint on how to move a route, if another service of the same application has one of these routes. */
export function handoverHint(world: World, application: string, name: string, routes: readonly Route[]): string | undefined {
  const wanted = new Set(routes.map(routeText));
  const holder = world
    .by(services, "application", application)
    .find(({ id }) => id !== name && world.get(routings, id)?.row.routing.routes.some((route) => wanted.has(routeText(route))));
  return (
    holder &&
    `to rename ${holder.id}: deploy ${name} with its port but without the route, then aether app remove ${nameOfWorkload(world, holder.id)}, ` +
      `then deploy it with the route. To move only the route, first deploy ${holder.id} without it`
  );
}
