/** Which workloads run only on nodes that can keep tenants apart (docs/internals/workloads/tenancy.md). */
import { theCluster } from "../../cluster/cluster/state.ts";
import { levelSupports } from "../../kernel/features.ts";
import type { World } from "../../kernel/world.ts";
import type { Template } from "../spec/spec.ts";
import { workloads } from "../workload/state.ts";

/**
 * Containers and Firecracker have networks of their own, and a `user` is an operator's word that the process is trusted.
 * A workload from before level 6 asks for nothing: an upgrade must not leave it without a node.
 */
export function isolationNeeds(world: World, workload: string, template?: Template): readonly string[] {
  const row = world.get(workloads, workload)?.row;
  if (row?.spec.tenant === undefined) return [];
  const { featureLevel = 1, level6Index = 0 } = theCluster(world)?.row ?? {};
  if (!levelSupports(featureLevel, "tenantIsolation") || row.created < level6Index) return [];
  const { kind, user, vm } = template ?? row.spec.template;
  if (vm?.engine === "qemu") return ["isolation:qemu"];
  return kind === "process" && user === undefined ? ["isolation:process"] : [];
}
