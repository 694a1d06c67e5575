/**
 * A Compose service without limits may use what is free. In three cases it gets a limit, and reserves all of it: in a cluster below feature
 * level 7, for a tenant, whose quota counts reservations, and where it runs with the limit that 0.6.0 assumed.
 */
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { levelFor, levelSupports } from "@aether/core/internal/kernel/features";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import type { Sized } from "@aether/core/internal/workloads/spec/limits";
import type { ClusterState } from "./cluster-state.ts";
import { assumedLimit, assumedReservation } from "./convert/resources.ts";

type File = ParsedWorkload["file"];
type Resource = "cpu" | "memory";
interface Part {
  readonly name: string;
  readonly workload: ParsedWorkload;
}

const resources = ["cpu", "memory"] as const;

export function fitLimits(
  blueprint: Blueprint,
  { isTenant, featureLevel }: Pick<ClusterState, "isTenant" | "featureLevel">,
  running: ReadonlyMap<string, Sized>,
): { readonly blueprint: Blueprint; readonly limitsNote?: string } {
  const limitsAll = isTenant || !levelSupports(featureLevel, "resourceLimits");
  const limited: string[] = [];
  const fit = <T extends Part>(part: T): T => {
    const { file } = part.workload;
    const fixed = resources.filter(
      (resource) =>
        file[`${resource}_limit`] !== undefined && (limitsAll || hasFormerLimit(file, running.get(part.name), resource)),
    );
    if (fixed.length > 0) limited.push(part.name);
    return { ...part, workload: { ...part.workload, file: fixed.reduce(reserveLimit, file) } };
  };
  const fitted = { ...blueprint, services: blueprint.services.map(fit), jobs: (blueprint.jobs ?? []).map(fit) };
  if (limited.length === 0) return { blueprint };
  return { blueprint: fitted, limitsNote: `${limited.join(", ")}: ${explainLimits(isTenant, limitsAll)}` };
}

function explainLimits(isOfTenant: boolean, limitsAll: boolean): string {
  if (!limitsAll)
    return "the limits that it runs with stay, 1GiB or 0.5 cores; to lift them, set memory and cpus in deploy.resources.reservations";
  const who = isOfTenant ? "a tenant's service" : `below feature level ${levelFor("resourceLimits")} a service`;
  return `${who} reserves all that it may use, by default 1GiB and 0.5 cores; to change that, set mem_limit and cpus`;
}

/** Whether the file says nothing of the resource, and what runs has the limit that 0.6.0 gave to such a service. */
function hasFormerLimit(file: File, running: Sized | undefined, resource: Resource): boolean {
  if (running === undefined || file[`${resource}_limit`] !== 0 || file[resource] !== assumedReservation[resource]) return false;
  return resource === "cpu"
    ? running.cpuLimitMillis === undefined && running.resources.cpuMillis === assumedLimit.cpu
    : running.memoryLimitBytes === undefined && running.resources.memoryBytes === assumedLimit.memory;
}

function reserveLimit(file: File, resource: Resource): File {
  const { [`${resource}_limit` as const]: _limit, ...others } = file;
  return { ...others, [resource]: file[`${resource}_limit`] || Math.max(file[resource] ?? 0, assumedLimit[resource]) };
}
