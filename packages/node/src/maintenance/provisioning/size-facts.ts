/** Asks the vendor what each size of machine has, once in a leadership, and records it for the rules of disks and pools. */
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { mayLive } from "@aether/core/internal/cluster/cloud-instance/transitions";
import { supports } from "@aether/core/internal/cluster/cluster/state";
import { RecordMachineSize } from "@aether/core/internal/cluster/machine-size/commands";
import { machineSizes } from "@aether/core/internal/cluster/machine-size/state";
import { settingsOfPool, type CloudSettings, sizesOf } from "@aether/core/internal/config/cloud-settings";
import type { World } from "@aether/core/internal/kernel/world";
import { ask } from "../../cluster/provider/ask.ts";
import { later, nothing, toCondition, withReceipts } from "./calls.ts";
import type { PeriodicTask } from "./executor.ts";

export function sizeFactTasks(
  world: World,
  settings: CloudSettings,
  { describeSize }: Pick<CloudProvider, "describeSize">,
): readonly PeriodicTask[] {
  if (describeSize === undefined) return [];
  const pools = settings.pools ?? [];
  const sizes = new Set([
    ...sizesOf(settings),
    ...pools.flatMap(({ name }) => sizesOf(settingsOfPool(settings, name))),
    ...[...world.all(cloudInstances)].flatMap(({ row }) => (mayLive(row.state) ? row.size : [])),
  ]);
  // A cluster that uses neither may lack the permission, and is no worse off for it.
  const isNeeded = settings.volumes === "cloud" || pools.some(({ max }) => max !== undefined);

  return [...sizes].map((size) => {
    let isAnswered = false;
    let isUnknown = false;
    const isDone = (): boolean => isUnknown || (isAnswered && world.get(machineSizes, size) !== undefined);
    const describe = async (signal: AbortSignal) => {
      const asked = await ask(describeSize(size), signal);
      isAnswered = asked.ok;
      if (asked.ok) return withReceipts(RecordMachineSize.of(size, asked.value));
      isUnknown = asked.error._tag === "NotFound";
      return isUnknown ? nothing : later(isNeeded ? toCondition(asked.error) : null);
    };
    return {
      name: `machine size ${size}`,
      nextAt: () => Infinity,
      due: () => (isDone() || !supports(world, "cloudDisks") ? null : describe),
    };
  });
}
