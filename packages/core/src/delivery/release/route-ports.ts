/** Which port of a release each of its routes leads to. */
import type { Template } from "../../workloads/spec/spec.ts";
import { isHttp, routeText } from "../routing/plan.ts";
import type { Route } from "../routing/spec.ts";

type Ports = Template["ports"];

export const portOfRoute = (ports: Ports, { to }: Route): Ports[number] | undefined =>
  to === undefined ? ports[0] : ports.find(({ name }) => name === to);

/** A TCP route passes TLS through, so it needs nothing of the proxy. */
export const needsHttps = (ports: Ports, route: Route): boolean =>
  isHttp(route) && portOfRoute(ports, route)?.protocol === "https";

export function routePortFault(ports: Ports, route: Route): { readonly message: string; readonly hint: string } | undefined {
  const port = portOfRoute(ports, route);
  const names = ports.filter(({ protocol }) => protocol !== "udp").map(({ name }) => `"${name}"`);
  const hint = names.length === 0 ? "add a TCP port to [[services.ports]]" : `write to = ${names.join(" or ")}`;
  if (port === undefined) return { message: `the service has no port ${route.to ?? "for its routes"}`, hint };
  return port.protocol === "udp" ? { message: `the route leads to the port ${port.name}, which speaks udp`, hint } : undefined;
}

/** A file must name the port of a route whose kind only other ports than the first have. A stored route leads to the first port. */
export function unnamedPortFault(ports: Ports, route: Route): { readonly message: string; readonly hint: string } | undefined {
  const [first] = ports;
  const ofItsKind = ports.filter(({ protocol }) => (isHttp(route) ? ["http", "https"] : ["tcp"]).includes(protocol));
  // A port counts as http unless its file says otherwise, so any other port may be the one that a TCP route means.
  const fitting = ofItsKind.length > 0 || isHttp(route) ? ofItsKind : ports.slice(1).filter(({ protocol }) => protocol !== "udp");
  if (route.to !== undefined || first === undefined || fitting.length === 0 || fitting.includes(first)) return undefined;
  return {
    message: `the route ${routeText(route)} would lead to the first port, ${first.name}, which speaks ${first.protocol}`,
    hint: `name its port: to = ${[...fitting, first].map(({ name }) => `"${name}"`).join(" or ")}`,
  };
}
