/** A Compose service without limits may use what is free. A tenant's quota counts reservations, so its service gets limits and reserves them. */
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import { assumedLimit } from "./convert/resources.ts";

type File = ParsedWorkload["file"];
type Resource = "cpu" | "memory";
interface Part {
  readonly name: string;
  readonly workload: ParsedWorkload;
}

export interface Limited {
  readonly blueprint: Blueprint;
  readonly limitsNote?: string;
}

const resources = ["cpu", "memory"] as const;
const explanation =
  "a tenant's service reserves all that it may use, by default 1GiB and 0.5 cores; to change that, set mem_limit and cpus";

export function fitLimitsToTenant(blueprint: Blueprint): Limited {
  const limited: string[] = [];
  const fit = <T extends Part>(part: T): T => {
    const { file } = part.workload;
    const fixed = resources.filter((resource) => file[`${resource}_limit`] !== undefined);
    if (fixed.length > 0) limited.push(part.name);
    return { ...part, workload: { ...part.workload, file: fixed.reduce(reserveLimit, file) } };
  };
  const fitted = { ...blueprint, services: blueprint.services.map(fit), jobs: (blueprint.jobs ?? []).map(fit) };
  if (limited.length === 0) return { blueprint };
  return { blueprint: fitted, limitsNote: `${limited.join(", ")}: ${explanation}` };
}

function reserveLimit(file: File, resource: Resource): File {
  const { [`${resource}_limit` as const]: _limit, ...others } = file;
  return { ...others, [resource]: file[`${resource}_limit`] || Math.max(file[resource] ?? 0, assumedLimit[resource]) };
}
