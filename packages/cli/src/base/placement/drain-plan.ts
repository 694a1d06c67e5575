/** Reads the plan of a drain, and warns of it. */
import {
  formatMove,
  listWarnings,
  planSteps,
  type DrainPlan,
  type DrainReads,
  type DrainStep,
} from "@aether/core/internal/maintenance/drain-plan/steps";
import { clientOf, type Api } from "../context/api.ts";
import { allItems } from "../context/list-items.ts";
import { confirm } from "../terminal/confirm.ts";
import { counted } from "../terminal/counted.ts";
import { printable } from "../terminal/printable.ts";
import type { Shell } from "../terminal/shell.ts";
import { confirmLeftBehind } from "./left-behind.ts";
import { orNull, readCarried, readWorkload, workloadsRoute } from "./read.ts";

interface Options {
  readonly keepsVolumes: boolean;
  readonly pool?: string | undefined;
}

/** Of the instances on these nodes, and of the machines in the pool. */
export async function planDrain(api: Api, nodes: readonly string[], { keepsVolumes, pool }: Options): Promise<DrainPlan> {
  const reads: DrainReads = {
    instancesOn: async (node) => (await readCarried(api, node)).instances,
    workload: (name) => readWorkload(api, name),
    fit: (node) => orNull(clientOf(api).plans.drain(node)),
  };
  if (pool === undefined) return planSteps(reads, { nodes, keepsVolumes });
  const machines = (await allItems(api, workloadsRoute)).items.flatMap(({ name, kind }) => (kind === "vm" ? name : []));
  return planSteps(reads, { nodes, keepsVolumes, pool: { name: pool, machines } });
}

/** For a reboot: a line for each instance that would stay down or leave snapshots behind, and each machine that would be switched off. */
export const warnOfStops = async (api: Api, nodes: readonly string[], pool?: string): Promise<string> =>
  formatWarnings((await readPlan(api, nodes, { keepsVolumes: true, pool })).steps);

/**
 * The same for a drain that stops whatever still runs after `deadline`, such as "2 minutes". The instances in `migrated` will have left the
 * node before it begins.
 */
export async function warnOfDeadline(api: Api, node: string, deadline: string, migrated: readonly string[]): Promise<string> {
  const plan = await readPlan(api, [node], { keepsVolumes: true });
  const steps = plan.steps.filter(({ instance }) => !migrated.includes(instance));
  const cutShort = steps.filter(({ action }) => action === "wait" || action === "finish");
  const warnings = cutShort.map(
    ({ instance }) => `warning: ${instance} is stopped if it still runs on ${node} after ${deadline}\n`,
  );
  return formatWarnings(steps) + warnings.join("");
}

/** Prints those lines and the volumes' moves. It asks before an instance is left without a node, or a restore without its undo. */
export async function confirmDrain(
  api: Api,
  shell: Shell,
  nodes: readonly string[],
  { yes, keepsVolumes = false }: { readonly yes: boolean; readonly keepsVolumes?: boolean },
): Promise<DrainPlan> {
  const plan = await readPlan(api, nodes, { keepsVolumes });
  for (const move of plan.volumeMoves) shell.err(`${printable(formatMove(move))}\n`);
  shell.err(formatWarnings(plan.steps));
  const leftBehind = plan.volumeMoves.flatMap((move) => move.leftBehind ?? []);
  if (leftBehind.length > 0) await confirmLeftBehind(shell, leftBehind, yes);
  const down = plan.steps.filter(({ staysDown }) => staysDown === true);
  if (down.length > 0) await confirm(shell, `this stops ${counted(down.length, "instance")} that can run nowhere else`, yes);
  return plan;
}

/** The warning is only a courtesy, so a plan that cannot be read gives none. */
async function readPlan(api: Api, nodes: readonly string[], options: Options): Promise<DrainPlan> {
  return (await orNull(planDrain(api, nodes, options))) ?? { steps: [], volumeMoves: [] };
}

const formatWarnings = (steps: readonly DrainStep[]): string =>
  listWarnings(steps)
    .map((warning) => `warning: ${printable(warning)}\n`)
    .join("");
