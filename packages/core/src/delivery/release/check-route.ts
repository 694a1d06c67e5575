/**
 * The route that a release's HTTP checks imitate. The leader fixes it when it makes the release, and no comparison with a blueprint
 * sees it: neither an upgrade nor a changed route may replace instances, or change the checks of those that run.
 */
import { isHttp } from "../routing/plan.ts";
import { listChecks, portOfCheck } from "../../workloads/spec/checks.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import type { Content } from "./release.ts";
import { portOfRoute } from "./route-ports.ts";

export function chooseCheckRoute({ routes, spec: { template } }: Content): Template["checkRoute"] {
  const checked = listChecks(template).flatMap(([, check]) => (check.type === "http" ? [portOfCheck(template, check)] : []));
  const route = routes
    .filter(isHttp)
    .find((one) => !one.host.includes("*") && checked.includes(portOfRoute(template.ports, one)));
  return route && { host: route.host, isTls: route.tls !== undefined, ...(route.to !== undefined && { port: route.to }) };
}

export function withCheckRoute(content: Content, checkRoute: Template["checkRoute"]): Content {
  const { checkRoute: _given, ...template } = content.spec.template;
  return { ...content, spec: { ...content.spec, template: { ...template, ...(checkRoute && { checkRoute }) } } };
}
