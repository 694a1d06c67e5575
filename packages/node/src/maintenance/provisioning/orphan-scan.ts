/** The leader periodically lists the machines with the cluster's labels, to report strays: those that no row knows, and that still cost money. */
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider, Instance } from "@aether/cloud/internal/contract/provider";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import type { World } from "@aether/core/internal/kernel/world";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { ask } from "../../cluster/provider/ask.ts";
import { later, nothing, toCondition } from "./calls.ts";
import type { PeriodicTask } from "./executor.ts";

export interface OrphanScanParts {
  readonly cluster: { readonly id: string; readonly name: string };
  readonly world: World;
  readonly compute: Pick<CloudProvider["compute"], "list">;
  /** Unix milliseconds. */
  readonly now: () => number;
}

export const orphanScanEveryMs = 300_000;
/** The wait between the list that first shows a stray and the list that confirms it. */
const confirmMs = 30_000;

/** A stray is reported only when two lists in a row show it, because a machine that is being removed may appear in one. */
export function makeOrphanScan({ cluster, world, compute, now }: OrphanScanParts): PeriodicTask {
  // Aligned to multiples of the interval, so that leaders which follow each other quickly do not put the scan off for good.
  let nextAt = Math.ceil((now() + confirmMs) / orphanScanEveryMs) * orphanScanEveryMs;
  let before: ReadonlySet<string> = new Set();
  const labels = { ...clusterLabels(cluster.name), [labelKeys.clusterId]: cluster.id };
  const work = async (signal: AbortSignal) => {
    const asked = await ask(compute.list(labels), signal);
    if (!asked.ok) return later(toCondition(asked.error));
    const strays = asked.value.filter((instance) => !isKnown(world, instance));
    const again = strays.filter(({ id }) => before.has(id));
    nextAt = now() + (again.length < strays.length ? confirmMs : orphanScanEveryMs);
    before = new Set(strays.map(({ id }) => id));
    return again.length === 0 ? nothing : later(orphanCondition(again));
  };
  return { name: "orphan scan", due: () => (now() >= nextAt ? work : null), nextAt: () => nextAt };
}

function isKnown(world: World, { id, labels }: Instance): boolean {
  const row = world.get(cloudInstances, labels[labelKeys.node] ?? "")?.row;
  return row !== undefined && (row.id === id || row.state === "wanted");
}

function orphanCondition(strays: readonly Instance[]) {
  const named = strays.map(({ id, labels }) => `${id} (${labels[labelKeys.node] ?? "no node"})`);
  const message = `${someOf(named)}: with this cluster's labels and in no row; aether cloud orphans shows them`;
  return { area: "instances", tag: "Stray", code: strays[0]?.id ?? "", requestId: "", message } as const;
}
