/** The addresses at which visitors reach a service, for showing to people. */
import { entrances, liveEntrances } from "../ingress/state.ts";
import type { World } from "../../kernel/world.ts";
import { hasCloudTls } from "./features.ts";
import { anyHost, isHttp } from "./plan.ts";
import type { Route } from "./spec.ts";
import { publicHostOf } from "../../cluster/public-address/public-host.ts";
import { balancerHostOf } from "../ingress/public-hosts.ts";

/** The routes as they are reached through the first entrance that serves. None without one. */
export function routeAddresses(world: World, routes: readonly Route[]): readonly string[] {
  const entrance = liveEntrances(world)
    .map((node) => world.get(entrances, node))
    .find((stored) => stored?.row.report?.state.phase === "serving");
  if (entrance?.row.report == null) return [];
  const { virtual, httpPort, httpsPort } = entrance.row.settings;
  const address = virtual?.address ?? balancerHostOf(world) ?? publicHostOf(world, entrance.id, entrance.row.report.state.host);
  const own = address.includes(":") ? `[${address}]` : address;
  return routes.map((route) => {
    if (!isHttp(route)) return `${own}:${route.port}`;
    if (hasCloudTls(route)) return `https://${route.host}${route.path}`;
    const hasTls = route.tls !== undefined;
    const scheme = hasTls ? "https" : "http";
    const port = hasTls ? httpsPort : httpPort;
    const defaultPort = hasTls ? 443 : 80;
    return `${scheme}://${route.host === anyHost ? own : route.host}${port === defaultPort ? "" : `:${port}`}${route.path}`;
  });
}
