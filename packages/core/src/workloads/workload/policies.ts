/** What service policies make of a workload's spec when it is declared or deployed. */
import { labelsMax } from "../../kernel/labels.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World, RowOf } from "../../kernel/world.ts";
import { hasLabels } from "../pool/state.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { servicePolicies } from "../../metal/objects/state.ts";

/** The spec with the constraints of every policy that holds for it, or a refusal if no node could meet them all. */
export function underPolicies(world: World, given: WorkloadSpec): WorkloadSpec | Rejection {
  let spec = given;
  for (const { id, row } of [...world.all(servicePolicies)].toSorted((a, b) => (a.id < b.id ? -1 : 1))) {
    const isForOtherTenant = row.tenant !== undefined && row.tenant !== spec.tenant;
    if (!hasLabels(spec.labels, row.workloads) || isForOtherTenant) continue;
    const next = under(row, spec);
    if (typeof next === "string")
      return reject(
        "conflict",
        `service policy ${id} ${next}`,
        "change the workload's [constraints], or ask an operator of the cluster",
      );
    spec = next;
  }
  return spec;
}

function under(policy: RowOf<typeof servicePolicies>, spec: WorkloadSpec): WorkloadSpec | string {
  const own = spec.constraints;
  const classes =
    own.classes.length === 0
      ? policy.classes
      : own.classes.filter((name) => policy.classes.length === 0 || policy.classes.includes(name));
  if (classes.length === 0 && own.classes.length > 0) return `allows only the classes ${policy.classes.join(", ")}`;
  const labels = { ...own.labels, ...policy.labels };
  const notLabels = { ...own.notLabels, ...policy.notLabels };
  const clash = [
    ...Object.keys(own.labels).filter((key) => labels[key] !== own.labels[key]),
    ...Object.keys(own.notLabels).filter((key) => notLabels[key] !== own.notLabels[key]),
    ...Object.keys(labels).filter((key) => labels[key] === notLabels[key]),
  ];
  if (clash.length > 0) return `has another constraint on the label ${clash[0]}`;
  if (Math.max(Object.keys(labels).length, Object.keys(notLabels).length) > labelsMax)
    return `brings the constraints to more than ${labelsMax} labels`;
  const spread =
    spec.spread === undefined && spec.type === "service" && policy.spread !== undefined
      ? { spread: { by: policy.spread, strict: false } }
      : {};
  return { ...spec, ...spread, constraints: { ...own, classes, labels, notLabels } };
}
