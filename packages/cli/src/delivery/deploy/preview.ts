/** What a blueprint would run. */
import type { DeployPlan } from "@aether/core/internal/delivery/application/shapes";
import { declaredJob } from "@aether/core/internal/delivery/blueprint/job";
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { guardTexts } from "@aether/core/internal/delivery/routing/guards";
import { isHttp, routeText } from "@aether/core/internal/delivery/routing/plan";
import type { Route } from "@aether/core/internal/delivery/routing/spec";
import { nameInApplication } from "@aether/core/internal/workloads/names/words";
import { listUnchanged } from "./text.ts";
import { previewText, unpinned, type Unpinned } from "../../workloads/workload/preview.ts";

export interface Previewed extends Unpinned {
  readonly name: string;
  readonly routes: readonly Route[];
}

/** `plan` knows the number of instances that `aether app scale` or a scaling policy has set. */
export function buildPreview({ tenant, services, jobs = [] }: Blueprint, plan?: DeployPlan): readonly Previewed[] {
  const ofServices = services.map(({ name, workload, settings, content: { routes } }) => {
    const { spec, sources } = unpinned(workload);
    const replicas = plan?.services.find((each) => nameInApplication(each) === name)?.total ?? settings.instances;
    return { name, spec: { ...spec, replicas }, sources, routes };
  });
  const ofJobs = jobs.map((job) => {
    const { spec, sources } = unpinned(job.workload);
    return { ...declaredJob(job, spec), sources, routes: [] };
  });
  return [...ofServices, ...ofJobs].map((one) => ({ ...one, spec: { ...one.spec, ...(tenant !== undefined && { tenant }) } }));
}

/** The services and jobs that the plan changes. */
export function omitUnchanged(all: readonly Previewed[], plan: Pick<DeployPlan, "services" | "jobs">): readonly Previewed[] {
  const unchanged = new Set(listUnchanged(plan).map(nameInApplication));
  return all.filter(({ name }) => !unchanged.has(name));
}

/** Each part ends with an empty line. */
export const blueprintText = (all: readonly Previewed[]): string =>
  all
    .map(({ name, spec, sources, routes }) => {
      const routed = routes.map(routeLine);
      return `${name}\n${previewText(spec, { ...sources, routes: routed.join(", ") }).replaceAll(/^(?=.)/gm, "  ")}\n`;
    })
    .join("");

function routeLine(route: Route): string {
  const ofBothKinds = [...(route.to === undefined ? [] : [`to ${route.to}`]), ...guardTexts(route)];
  if (!isHttp(route)) return `${routeText(route)}${ofBothKinds.length === 0 ? "" : ` (${ofBothKinds.join(", ")})`}`;
  const does = [
    ofBothKinds,
    route.redirectHttps ? "redirects to https" : [],
    route.redirectHost === undefined ? [] : `redirects to ${route.redirectHost}`,
    route.stripPrefix ? "strips its path" : [],
    route.preflightOrigins === undefined ? [] : `preflights of ${route.preflightOrigins.join(" ")}`,
    route.protocol ?? [],
  ].flat();
  return `${routeText(route)}${route.tls === undefined ? "" : " with TLS"}${does.length === 0 ? "" : ` (${does.join(", ")})`}`;
}

/** The warnings from parsing the blueprint, which need no cluster. Those of a service or job are prefixed with its name. */
export const fileWarnings = ({ warnings, services, jobs = [] }: Blueprint): readonly string[] => [
  ...warnings,
  ...[...services, ...jobs].flatMap(({ name, workload }) => (workload.warnings ?? []).map((warning) => `${name}: ${warning}`)),
];
