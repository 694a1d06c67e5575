/** Which role of which service a name such as `db-primary` can mean. */
import { services } from "../../delivery/application/state.ts";
import { deploymentsOf } from "../../delivery/deployment/state.ts";
import type { World } from "../../kernel/world.ts";
import { roleNamesOf } from "../spec/roles.ts";
import { workloads } from "../workload/state.ts";

/** Each way to read the name as SERVICE-ROLE, the longest service first. */
export function splitRoleName(name: string): readonly { readonly service: string; readonly role: string }[] {
  const hyphens = Array.from(name.matchAll(/-(?=[^/]+$)/g), ({ index }) => index);
  return hyphens.toReversed().map((at) => ({ service: name.slice(0, at), role: name.slice(at + 1) }));
}

/** The roles that the service or workload has, or is about to get. */
export function listRoles(world: World, id: string): readonly string[] {
  const service = world.get(services, id)?.row;
  const releases = service && [
    service.stable,
    service.restored,
    ...deploymentsOf(world, id, "open").map(({ row }) => row.release),
  ];
  const specs = releases?.map((release) => release?.spec) ?? [world.get(workloads, id)?.row.spec];
  return specs.flatMap((spec) => (spec === undefined ? [] : roleNamesOf(spec.template)));
}
