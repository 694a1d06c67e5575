/** What a tenant's own people may run. The cluster's operators are not bound by it. */
import { memberAccessRefusal } from "../../identity/admin/openings.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { templateOf } from "../placement/decide.ts";
import type { PlacementRow } from "../placement/state.ts";
import { operatorKeysBesideTemplate, operatorKeysInTemplate } from "../spec/operator-keys.ts";
import { devicePaths, extraCapabilities } from "../spec/privileges.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import type { Storage } from "../spec/storage.ts";
import type { Policy } from "./events.ts";
import { noTenant, tenants } from "./state.ts";
import { isExport } from "../spec/drivers.ts";

/** No processes: they share their node's network, and only a root agent confines them. */
export const defaultPolicy: Policy = { kinds: ["container", "vm"], pools: ["default"], priorityMax: 50 };

export function specRefusal(world: World, caller: Identity, spec: WorkloadSpec): Rejection | null {
  const { template, constraints, priority } = spec;
  return refusal(world, caller, (policy) => [
    ...isolationFaults(policy, template),
    ...(template.resources.cpuMillis > 0 && template.resources.memoryBytes > 0 ? [] : ["0 cpu or memory, which no quota counts"]),
    ...(template.volumes.some(({ driver, location }) => !isExport(driver) && location) ? ["a volume's location"] : []),
    ...(policy.pools.includes(constraints.pool) ? [] : [`the pool ${constraints.pool}`]),
    ...(priority <= policy.priorityMax ? [] : [`a priority above ${policy.priorityMax}`]),
    ...operatorKeysBesideTemplate(spec),
  ]);
}

/** For a standalone volume. `pool`: that of the node which the caller names. */
export const storageRefusal = (
  world: World,
  caller: Identity,
  { location }: Storage,
  pool: string | undefined,
): Rejection | null =>
  refusal(world, caller, ({ pools }) => [
    ...(location === undefined ? [] : ["a volume's location"]),
    ...(pool === undefined || pools.includes(pool) ? [] : [`the pool ${pool}`]),
  ]);

/** A shell in a process that an operator runs for the tenant would be a shell on the node. */
export const execRefusal = (world: World, caller: Pick<Identity, "name">, placement: PlacementRow): Rejection | null =>
  refusal(world, caller, (policy) => {
    const template = templateOf(world, placement);
    return template === undefined ? ["an instance that has ended"] : isolationFaults(policy, template);
  }) ?? memberAccessRefusal(world, caller.name, placement.node, templateOf(world, placement));

/** The same for a volume at rest. */
export const isolationRefusal = (world: World, caller: Pick<Identity, "name">, template: Template): Rejection | null =>
  refusal(world, caller, (policy) => isolationFaults(policy, template));

const isolationFaults = (policy: Policy, template: Template): readonly string[] => [
  ...privilegeFaults(policy, template),
  ...(policy.kinds.includes(template.kind) ? [] : [`the kind ${template.kind}`]),
  ...operatorKeysInTemplate(template),
  ...(template.volumes.some(({ driver }) => isExport(driver)) ? ["a volume that names an NFS server"] : []),
  ...(template.kind === "process" && template.user !== undefined ? ["a process that names its user"] : []),
];

const privilegeFaults = (
  { capabilities, devices, sysctls }: Policy,
  template: Pick<Template, "container">,
): readonly string[] => [
  ...beyond(capabilities, extraCapabilities(template)).map((name) => `the capability ${name}`),
  ...beyond(devices, devicePaths(template)).map((path) => `the device ${path}`),
  ...beyond(sysctls, Object.keys(template.container?.sysctls ?? {})).map((name) => `the sysctl ${name}`),
];

const beyond = (granted: readonly string[] | undefined, asked: readonly string[]): readonly string[] =>
  asked.filter((each) => granted?.includes(each) !== true);

function refusal(
  world: World,
  caller: Pick<Identity, "name">,
  faultsOf: (policy: Policy) => readonly string[],
): Rejection | null {
  const tenant = tenantOf(caller);
  if (tenant === undefined) return null;
  const row = world.get(tenants, tenant)?.row;
  if (row === undefined) return noTenant(tenant);
  const faults = faultsOf(row.policy ?? defaultPolicy);
  if (faults.length === 0) return null;
  return reject(
    "forbidden",
    `the people of tenant ${tenant} may not use ${faults.join(", or ")}`,
    `see what they may: aether tenant show ${tenant}`,
  );
}
