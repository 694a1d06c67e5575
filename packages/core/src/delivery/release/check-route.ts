/**
 * The route that a release's HTTP checks imitate. The leader fixes it when it makes the release, and no comparison with a blueprint
 * sees it: neither an upgrade nor a changed route may replace instances, or change the checks of those that run.
 */
import { isHttp } from "../routing/spec.ts";
import { listChecks, isVisitorLike } from "../../workloads/spec/checks.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import type { Content } from "./release.ts";

export function chooseCheckRoute({ routes, spec: { template } }: Content): Template["checkRoute"] {
  const route = routes.filter(isHttp).find(({ host }) => !host.includes("*"));
  const isNeeded = route !== undefined && listChecks(template).some(([, check]) => isVisitorLike(template, check));
  return isNeeded ? { host: route.host, isTls: route.tls !== undefined } : undefined;
}

export function withCheckRoute(content: Content, checkRoute: Template["checkRoute"]): Content {
  const { checkRoute: _given, ...template } = content.spec.template;
  return { ...content, spec: { ...content.spec, template: { ...template, ...(checkRoute && { checkRoute }) } } };
}
