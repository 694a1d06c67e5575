/** Which workloads run only on nodes that can keep tenants apart (docs/internals/workloads.md). */
import type { World } from "../../kernel/world.ts";
import type { Template } from "../spec/spec.ts";
import { workloads } from "../workload/state.ts";
import { isUnguarded } from "../../old-data/unguarded-workloads.ts";

/** Containers and Firecracker have networks of their own, and a `user` is an operator's word that the process is trusted. */
export function isolationNeeds(world: World, workload: string, template?: Template): readonly string[] {
  const row = world.get(workloads, workload)?.row;
  if (row?.spec.tenant === undefined || isUnguarded(world, row)) return [];
  const { kind, user, vm } = template ?? row.spec.template;
  if (vm?.engine === "qemu") return ["isolation:qemu"];
  return kind === "process" && user === undefined ? ["isolation:process"] : [];
}
