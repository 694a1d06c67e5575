/** The plan of a copy and its progress, for people. */
import { formatSource, listCopyPlanRows } from "@aether/core/internal/delivery/app-copy/plan-text";
import type { AppCopyPlan, AppCopyShown } from "@aether/core/internal/delivery/app-copy/shapes";
import { printable } from "../../base/terminal/printable.ts";

export function formatCopyPlan(name: string, original: string, plan: AppCopyPlan): string {
  const lines = listCopyPlanRows(name, plan).flatMap(([label, values]) =>
    values.map((value, at) => `  ${(at === 0 ? label : "").padEnd(10)}${value}`),
  );
  const heading = `${name} becomes a copy of ${original}, with ${formatSource(plan)}`;
  const warnings = plan.warnings.map((warning) => `warning: ${warning}`);
  return [heading, ...lines, ...warnings].map((line) => `${printable(line)}\n`).join("");
}

export function formatPhase({ phase, starting, maskJob }: AppCopyShown): string {
  if (phase === "masking") return `${maskJob} masks the data`;
  return starting.length > 0 ? `starting ${starting.join(", ")}` : "preparing its services and secrets";
}

export const formatNextSteps = (name: string, { services }: AppCopyPlan): string =>
  `to look into it: aether exec ${name}/${services[0]?.name} -- sh; or: aether forward ${name}/SERVICE PORT\n` +
  `to delete it with its data: aether app expire ${name}\n`;
