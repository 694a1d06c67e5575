/**
 * 0.6.0 made no routes of a proxy's labels, so its projects get these public routes only with `--label-routes`.
 *
 * The cluster does not record which release has deployed a project. A project counts as one of 0.6.0 if it has no route from a label, and
 * none of the limits and private ports that later releases give. The next deployment adds those, so it also leaves a label on each service
 * whose routes it withholds.
 */
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import type { ParsedService } from "@aether/core/internal/delivery/blueprint/service";
import { isHttp } from "@aether/core/internal/delivery/routing/plan";
import type { Route } from "@aether/core/internal/delivery/routing/spec";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import type { ClusterState } from "./cluster-state.ts";
import type { Imported } from "./to-blueprint.ts";

const withheldLabel = "compose-label-routes";

/** Undefined if the project gets the routes of its labels, as `usual` has them. */
export function withholdLabelRoutes(
  { specs, routes }: ClusterState,
  usual: Blueprint,
  convertWithout: () => Imported,
): Imported | undefined {
  const running = [...specs.values()];
  if (running.length === 0 || usual.services.every(({ content }) => content.routes.length === 0)) return undefined;
  if (running.some(isOfLaterRelease) && !running.some(({ labels }) => withheldLabel in labels)) return undefined;
  const without = convertWithout();
  const { blueprint } = without;
  const labelled = blueprint.services.filter(
    ({ content }, at) => content.routes.length !== usual.services[at]?.content.routes.length,
  );
  if (labelled.length === 0) return undefined;

  const hasLabelRoute = ({ name }: ParsedService): boolean => routes.get(name)?.some(isNamed) === true;
  if (labelled.some(hasLabelRoute)) return undefined;
  const services = blueprint.services.map((service) =>
    labelled.includes(service) ? withLabel(service, withheldLabel, "withheld") : service,
  );
  return { ...without, blueprint: { ...blueprint, services } };
}

const isOfLaterRelease = ({ template }: WorkloadSpec): boolean =>
  (template.cpuLimitMillis ?? template.memoryLimitBytes) !== undefined ||
  template.ports.some((port) => port.private !== undefined);

/** The route of a published port 80 names neither a host nor a path. */
const isNamed = (route: Route): boolean => isHttp(route) && (route.host !== "*" || route.path !== "/");

export function withLabel(service: ParsedService, key: string, value: string): ParsedService {
  const { workload } = service;
  const labels = { ...workload.file.labels, [key]: value };
  return { ...service, workload: { ...workload, file: { ...workload.file, labels } } };
}
