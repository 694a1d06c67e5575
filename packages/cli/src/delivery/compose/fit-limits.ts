/**
 * A Compose service without limits may use what is free. In three cases it gets a limit, and reserves all of it: in a cluster below feature
 * level 7, for a tenant, whose quota counts reservations, and where it runs with the limit that 0.6.0 assumed.
 */
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { levelFor, levelSupports } from "@aether/core/internal/kernel/features";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import { nameInApplication } from "@aether/core/internal/workloads/names/words";
import type { Sized } from "@aether/core/internal/workloads/spec/limits";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import type { Api } from "../../base/context/api.ts";
import { readFeatureLevel } from "../../base/context/require-feature-level.ts";
import { readWorkload } from "../../base/placement/read.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { orNew } from "../../workloads/tenancy/change.ts";
import { assumedLimit, assumedReservation } from "./convert/resources.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";

type File = ParsedWorkload["file"];
type Resource = "cpu" | "memory";
interface Part {
  readonly name: string;
  readonly workload: ParsedWorkload;
}

/** What the limits depend on. */
export interface Target {
  /** That of the person who deploys. */
  readonly ownTenant: string | undefined;
  readonly readLevel: () => Promise<number>;
  readonly readRunning: (blueprint: Blueprint) => Promise<ReadonlyMap<string, Sized>>;
}

const servicesRoute = listRoute("applications", "list", "services", ({ name }) => name);
const resources = ["cpu", "memory"] as const;

export const targetAt = (api: Api, ownTenant: string | undefined): Target => ({
  ownTenant,
  readLevel: () => readFeatureLevel(api),
  readRunning: (blueprint) => readRunning(api, blueprint),
});

export async function fitLimits(blueprint: Blueprint, target: Target, shell: Shell): Promise<Blueprint> {
  const parts: readonly Part[] = [...blueprint.services, ...(blueprint.jobs ?? [])];
  if (parts.every(({ workload: { file } }) => (file.cpu_limit ?? file.memory_limit) === undefined)) return blueprint;
  const isOfTenant = (blueprint.tenant ?? target.ownTenant) !== undefined;
  const limitsAll = isOfTenant || !levelSupports(await target.readLevel(), "resourceLimits");
  const running = limitsAll ? undefined : await target.readRunning(blueprint);

  const limited: string[] = [];
  const fit = <T extends Part>(part: T): T => {
    const { file } = part.workload;
    const fixed = resources.filter(
      (resource) =>
        file[`${resource}_limit`] !== undefined && (limitsAll || hasFormerLimit(file, running?.get(part.name), resource)),
    );
    if (fixed.length > 0) limited.push(part.name);
    return { ...part, workload: { ...part.workload, file: fixed.reduce(reserveLimit, file) } };
  };
  const fitted = { ...blueprint, services: blueprint.services.map(fit), jobs: (blueprint.jobs ?? []).map(fit) };
  if (limited.length > 0) shell.err(`note: ${limited.join(", ")}: ${explainLimits(isOfTenant, limitsAll)}\n`);
  return fitted;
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

export const readRunning = async (api: Api, blueprint: Blueprint): Promise<ReadonlyMap<string, Template>> =>
  toTemplates(await readRunningSpecs(api, blueprint));

export const toTemplates = (specs: ReadonlyMap<string, WorkloadSpec>): ReadonlyMap<string, Template> =>
  new Map(Array.from(specs, ([name, { template }]) => [name, template]));

/** The specs of the application's services and jobs, by the names that the blueprint gives them. */
export async function readRunningSpecs(api: Api, { name, renames }: Blueprint): Promise<ReadonlyMap<string, WorkloadSpec>> {
  const own = (await allItems(api, servicesRoute, {})).items.filter(
    ({ application }) => application === name || application === renames?.application,
  );
  const workloads = [
    ...own.flatMap((service) => service.sides.slice(0, 1).map(({ workload }) => ({ part: service, id: workload }))),
    ...(own[0]?.jobs ?? []).map((job) => ({ part: job, id: job.name })),
  ];
  const specs = new Map<string, WorkloadSpec>();
  for (const { part, id } of workloads) {
    const shown = await readWorkload(api, id).catch(orNew);
    const present = nameInApplication(part);
    if (shown !== null) specs.set(renames?.parts?.find(({ from }) => from === present)?.to ?? present, shown.spec);
  }
  return specs;
}
