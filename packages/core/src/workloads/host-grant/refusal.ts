import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { grantCommand, hostAccessKinds, listHostAccess } from "../spec/privileges.ts";
import type { Template } from "../spec/spec.ts";
import { grantedAccess } from "./state.ts";

/** Why these templates may not run, or null. `application` is undefined for a workload outside applications. */
export function hostAccessRefusal(
  world: World,
  application: string | undefined,
  tenant: string | null,
  templates: readonly Template[],
): Rejection | null {
  const asked = new Set(templates.flatMap(listHostAccess));
  if (asked.size === 0) return null;
  const granted = application === undefined ? [] : grantedAccess(world, application, tenant);
  const missing = hostAccessKinds.filter((kind) => asked.has(kind) && !granted.includes(kind));
  if (missing.length === 0) return null;
  const what = missing.join(" and ");
  if (tenant !== null)
    return reject("forbidden", `a workload of tenant ${tenant} cannot have ${what}`, "an operator can run it without a tenant");
  if (application === undefined)
    return reject("forbidden", `only an application can be granted ${what}`, "make it a service or job of a blueprint");
  const hint = `if you trust it with its nodes: ${grantCommand(application, missing)}`;
  return reject("forbidden", `the application ${application} has no grant of ${what}`, hint);
}
