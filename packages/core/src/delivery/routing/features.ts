/** What routes need of a proxy or a cloud. It loads no Schema, so agents and proxies stay small. */
import { isHttp } from "./plan.ts";
import type { HttpRoute, Route, Routing } from "./spec.ts";

type Routed = Pick<Routing, "routes"> & Partial<Pick<Routing, "sides">>;

export const http2Key = "gRPC or HTTP/2 to instances";

/** Whether any instance is reached by HTTP/2, which HAProxy speaks and the built-in proxy does not. */
export const usesHttp2 = ({ routes, sides = [] }: Routed): boolean =>
  sides.some(({ http2, targets = [] }) => http2 === true || targets.some((target) => target.http2 === true)) ||
  routes.some((route) => isHttp(route) && route.protocol !== undefined);

export const cloudTlsKey = 'tls = "cloud"';

/** Whether a cloud's load balancer terminates the route's TLS, with an issued or an uploaded certificate. */
export const hasCloudTls = (route: Route): route is HttpRoute & Required<Pick<HttpRoute, "tls">> =>
  isHttp(route) && isCloudTls(route.tls);

const isCloudTls = (tls: HttpRoute["tls"]): boolean => (typeof tls === "object" ? tls.cloud === true : tls === "cloud");

/** A cloud may take hours to issue its certificate, and its load balancer takes no HTTPS for the host until then. */
export const redirectsByDefault = (tls: HttpRoute["tls"]): boolean => tls !== undefined && !isCloudTls(tls);
