/** Reads the plan of a drain, and warns of it. */
import { listWarnings, planSteps, type DrainReads, type DrainStep } from "@aether/core/internal/maintenance/drain-plan/steps";
import { clientOf, type Api } from "../context/api.ts";
import { allItems } from "../context/list-items.ts";
import { confirm } from "../terminal/confirm.ts";
import { counted } from "../terminal/counted.ts";
import { printable } from "../terminal/printable.ts";
import type { Shell } from "../terminal/shell.ts";
import { orNull, readCarried, readWorkload, workloadsRoute } from "./read.ts";

/** Of the instances on these nodes, and of the machines in the pool. */
export async function planDrain(api: Api, nodes: readonly string[], pool?: string): Promise<readonly DrainStep[]> {
  const reads: DrainReads = {
    instancesOn: async (node) => (await readCarried(api, node)).instances,
    workload: (name) => readWorkload(api, name),
    fit: (node) => orNull(clientOf(api).plans.drain(node)),
  };
  if (pool === undefined) return planSteps(reads, nodes);
  const machines = (await allItems(api, workloadsRoute)).items.flatMap(({ name, kind }) => (kind === "vm" ? name : []));
  return planSteps(reads, nodes, { name: pool, machines });
}

/** A line for each instance that would stay down or leave snapshots behind, and each machine that would be switched off. */
export const warnOfStops = async (api: Api, nodes: readonly string[], pool?: string): Promise<string> =>
  formatWarnings(await readSteps(api, nodes, pool));

/**
 * The same for a drain that stops whatever still runs after `deadline`, such as "2 minutes". The instances in `migrated` will have left the
 * node before it begins.
 */
export async function warnOfDeadline(api: Api, node: string, deadline: string, migrated: readonly string[]): Promise<string> {
  const steps = (await readSteps(api, [node])).filter(({ instance }) => !migrated.includes(instance));
  const cutShort = steps.filter(({ action }) => action === "wait" || action === "finish");
  const warnings = cutShort.map(
    ({ instance }) => `warning: ${instance} is stopped if it still runs on ${node} after ${deadline}\n`,
  );
  return formatWarnings(steps) + warnings.join("");
}

/** Prints those lines, and asks before an instance is left without a node. */
export async function confirmStops(api: Api, shell: Shell, nodes: readonly string[], yes: boolean): Promise<void> {
  const steps = await readSteps(api, nodes);
  shell.err(formatWarnings(steps));
  const down = steps.filter(({ staysDown }) => staysDown === true);
  if (down.length === 0) return;
  await confirm(shell, `this stops ${counted(down.length, "instance")} that can run nowhere else`, yes);
}

/** The warning is only a courtesy, so a plan that cannot be read gives none. */
async function readSteps(api: Api, nodes: readonly string[], pool?: string): Promise<readonly DrainStep[]> {
  return (await orNull(planDrain(api, nodes, pool))) ?? [];
}

const formatWarnings = (steps: readonly DrainStep[]): string =>
  listWarnings(steps)
    .map((warning) => `warning: ${printable(warning)}\n`)
    .join("");
