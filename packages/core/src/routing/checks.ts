/** The checks of a routing's instances, as far as another node can make them. */
import type { World } from "../kernel/world.ts";
import { templateOf } from "../placement/decide.ts";
import { placements } from "../placement/state.ts";
import { isVisitorLike, portOfCheck } from "../workload-spec/checks.ts";
import type { InstanceCheck, Routing } from "./spec.ts";

export function instanceChecks(world: World, { sides }: Routing): Readonly<Record<string, InstanceCheck>> {
  const ids = sides.flatMap(({ instances }) => instances.map(({ id }) => id));
  return Object.fromEntries(
    ids.flatMap((id) => {
      const check = instanceCheck(world, id);
      return check === undefined ? [] : [[id, check]];
    }),
  );
}

/** A command runs only on the instance's node, and an entrance gets no secret of a workload. */
function instanceCheck(world: World, id: string): InstanceCheck | undefined {
  const row = world.get(placements, id)?.row;
  const template = row && templateOf(world, row);
  const check = template?.readiness ?? template?.health;
  if (template === undefined || check === undefined || check.type === "exec") return undefined;
  const declared = portOfCheck(template, check);
  const port = row?.report?.state.ports.find(({ name }) => name === declared?.name)?.port;
  if (port === undefined) return undefined;
  const { timeoutMs, path = "/", headers = {} } = check;
  if (check.type === "tcp" || Object.values(headers).some((text) => text.includes("${"))) return { port, timeoutMs };
  const route = isVisitorLike(template, check) ? template.checkRoute : undefined;
  const asVisitor = { ...(route && { Host: route.host }), ...(route?.isTls === true && { "X-Forwarded-Proto": "https" }) };
  return { port, timeoutMs, path, isTls: declared?.protocol === "https", headers: { ...asVisitor, ...headers } };
}
