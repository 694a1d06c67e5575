/** What the checks read: scans of the committed rows, without the scheduler's indexes, sums and predicates. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { fences } from "@aether/core/internal/fencing/fence/state";
import type { World } from "@aether/core/internal/kernel/world";
import { placements, type PlacementRow } from "@aether/core/internal/workloads/placement/state";
import { successors, type SuccessorRow } from "@aether/core/internal/workloads/successor/state";
import { tenants } from "@aether/core/internal/workloads/tenant/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";

export type Placed = PlacementRow & { readonly id: string };

/** The placements whose fields equal those of `like`, oldest first. */
export function placed(rows: World, like: Partial<PlacementRow>): readonly Placed[] {
  const keys = Object.keys(like) as (keyof PlacementRow)[];
  return [...rows.all(placements)]
    .flatMap(({ id, row }) => (keys.every((key) => row[key] === like[key]) ? { ...row, id } : []))
    .toSorted((a, b) => a.placed.index - b.placed.index);
}

export const wanted = { ended: null, stop: null } as const;
export const idsOf = (all: readonly { readonly id: string }[]): string => all.map(({ id }) => id).join();
export const memoryOf = (all: readonly Pick<Placed, "reservation">[]): number =>
  all.reduce((sum, { reservation }) => sum + reservation.memoryBytes, 0);
export const slotsOf = ({ replicas }: WorkloadSpec): readonly string[] =>
  Array.from({ length: replicas }, (_, slot) => String(slot));
export const mayOverlap = ({ type, template }: WorkloadSpec): boolean =>
  type !== "daemon" && !template.singleton && template.volumes.length === 0;

export function takesWork(rows: World, node: string): boolean {
  const row = rows.get(agents, node)?.row;
  const isFenced = ["acting", "proven"].includes(rows.get(fences, node)?.row.state ?? "");
  return row?.duty === "on-duty" && row.contact === "reachable" && !row.revoked && !isFenced;
}

export function hasProof(rows: World, node: string, incarnation: number): boolean {
  const row = rows.get(fences, node)?.row;
  return row?.state === "proven" && row.incarnation === incarnation;
}

/** Whether the placement is running and not unhealthy by its latest report, on a node that is not known to be away. */
export function serves(rows: World, { node, incarnation, report, run }: Placed): boolean {
  const row = rows.get(agents, node)?.row;
  if (row?.incarnation !== incarnation || row.contact === "lost" || row.revoked || row.left || hasProof(rows, node, incarnation))
    return false;
  return report?.state.phase === "running" && report.state.run === run && ["healthy", "unchecked"].includes(report.state.health);
}

/** How many instances of the spec have had a node, and do not serve. */
export const downOf = (rows: World, workload: string, slots: readonly string[]): number =>
  slots
    .map((slot) => placed(rows, { workload, slot }))
    .filter((all) => all.length > 0 && !all.some((one) => one.ended === null && one.stop === null && serves(rows, one))).length;

/** Like {@link downOf}, but instances whose volumes are on the same draining node count as one. */
export function countOutages(rows: World, workload: string, slots: readonly string[]): number {
  const causeOf = (slot: string): string => {
    const node = rows.get(volumes, `${workload}.${slot}.data`)?.row.node;
    return node === undefined || rows.get(agents, node)?.row.duty === "on-duty" ? slot : `drain of ${node}`;
  };
  return new Set(slots.filter((slot) => downOf(rows, workload, [slot]) > 0).map(causeOf)).size;
}

/** The memory that a successor holds beyond that of the placement which it replaces, if `counted` has that placement. */
export function heldMemoryOf({ replaces, reservation }: SuccessorRow, counted: readonly Placed[]): number {
  return Math.max(0, reservation.memoryBytes - memoryOf(counted.filter(({ id }) => id === replaces)));
}

export const allSuccessors = (rows: World): readonly SuccessorRow[] => Array.from(rows.all(successors), ({ row }) => row);

/** Whether the tenant has the quota for one more instance of the spec, beside what successors hold. `leaving` would stop first. */
export function hasQuotaFor(rows: World, { tenant, template }: WorkloadSpec, leaving?: Placed): boolean {
  if (tenant === undefined) return true;
  const { memoryBytes = Infinity, instances = Infinity } = rows.get(tenants, tenant)?.row.quota ?? {};
  const staying = placed(rows, { tenant, ...wanted }).filter(({ id }) => id !== leaving?.id);
  const holds = allSuccessors(rows).filter((row) => row.tenant === tenant && row.replaces !== leaving?.id);
  const heldMemory = holds.reduce((sum, row) => sum + heldMemoryOf(row, staying), 0);
  return staying.length < instances && memoryOf(staying) + heldMemory + template.resources.memoryBytes <= memoryBytes;
}
