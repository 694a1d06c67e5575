/** A Compose service without limits may use what is free. A tenant's quota counts reservations, so its service gets limits and reserves them. */
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import { assumedLimit } from "./convert/resources.ts";

type File = ParsedWorkload["file"];
type Resource = "cpu" | "memory";

const resources = ["cpu", "memory"] as const;

export const fitLimitsToTenant = (blueprint: Blueprint): Blueprint => ({
  ...blueprint,
  services: blueprint.services.map(fit),
  jobs: (blueprint.jobs ?? []).map(fit),
});

function fit<Part extends { readonly workload: ParsedWorkload }>(part: Part): Part {
  const { file } = part.workload;
  const limited = resources.filter((resource) => file[`${resource}_limit`] !== undefined);
  return { ...part, workload: { ...part.workload, file: limited.reduce(reserveLimit, file) } };
}

function reserveLimit(file: File, resource: Resource): File {
  const { [`${resource}_limit` as const]: _limit, ...others } = file;
  return { ...others, [resource]: file[`${resource}_limit`] || Math.max(file[resource] ?? 0, assumedLimit[resource]) };
}
