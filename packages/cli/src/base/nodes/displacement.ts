/** The question before a change of pools or labels takes instances off their nodes. */
import type { PoolImpact } from "@aether/core/internal/workloads/pool/routes";
import type { Invocation } from "../terminal/command.ts";
import { confirm } from "../terminal/confirm.ts";
import { counted } from "../terminal/counted.ts";
import type { Shell } from "../terminal/shell.ts";

const firstNames = (names: readonly string[]): string => (names.length > 5 ? [...names.slice(0, 5), "…"] : names).join(", ");

export async function confirmDisplacement(
  { nodes, workloads, instances }: PoolImpact,
  call: Invocation,
  shell: Shell,
): Promise<void> {
  if (instances === 0) return;
  shell.err(`note: with this change, ${firstNames(workloads)} must leave ${firstNames(nodes)}\n`);
  await confirm(shell, `this moves or stops ${counted(instances, "running instance")}`, call.switched("yes"));
}
