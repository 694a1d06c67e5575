/** What a new spec means for a machine that runs, in words. The leader decides it in core/src/scheduling/plan/machine-changes.ts. */
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { hasTemporaryRoot } from "@aether/core/internal/workloads/spec/scratch-root";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { isLiveChange } from "@aether/core/internal/workloads/spec/live-change";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { ownerName } from "@aether/core/internal/workloads/names/words";
import { printable } from "../../base/terminal/printable.ts";

export interface MachineChange {
  readonly takesEffect: "while-running" | "by-restart" | "at-next-restart";
  readonly text: string;
}

/** Undefined if no machine runs, or if its template stays the same. */
export function describeMachineChange(
  before: WorkloadShown | null,
  { template }: WorkloadSpec,
  isDeferred: boolean,
): MachineChange | undefined {
  const running = before?.instances.filter(({ state }) => state === "running") ?? [];
  if (before?.kind !== "vm" || running.length === 0 || isSameJson(before.spec.template, template)) return undefined;
  const { name } = before;
  const isBehind = running.some(({ revision }) => revision !== before.revision);
  if (!isBehind && before.type !== "job" && isLiveChange(before.spec.template, template))
    return { takesEffect: "while-running", text: `${name} takes this change while it runs` };
  const loss = hasTemporaryRoot(before.spec) ? ", which discards its temporary root disk" : "";
  if (isDeferred) return { takesEffect: "at-next-restart", text: `${name} takes this change at its next restart${loss}` };
  const need = isBehind ? `this change and the one that waits restart ${name}` : `this change restarts ${name}`;
  return { takesEffect: "by-restart", text: `${need}${loss}` };
}

export const deferredNote = ({ name, fullName, revision, workload }: InstanceShown): string =>
  `${name} runs revision ${revision} until its next restart: aether workload restart ${ownerName(workload, { fullName })}`;

export const powerCutText = (instance: string, why: string): string => `the power of ${instance} was cut, because ${why}`;

/** Returns a function that gives a warning for each cut of power since `first`, once. */
export function watchPowerCuts(first: WorkloadShown): (workload: WorkloadShown) => readonly string[] {
  const listAll = ({ instances, earlier }: WorkloadShown) => [...instances, ...earlier];
  const counts = new Map(listAll(first).map(({ placement, powerCuts }) => [placement, powerCuts?.count]));
  return (workload) =>
    listAll(workload).flatMap(({ name, placement, powerCuts }) => {
      if (powerCuts === undefined || powerCuts.count === counts.get(placement)) return [];
      counts.set(placement, powerCuts.count);
      return `warning: ${powerCutText(name, printable(powerCuts.why))}`;
    });
}
