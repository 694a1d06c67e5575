/** The checks of a routing's instances, as far as another node can make them. */
import type { World } from "../kernel/world.ts";
import { templateOf } from "../placement/decide.ts";
import { placements } from "../placement/state.ts";
import { remoteCheckOf } from "../workload-spec/checks.ts";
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

function instanceCheck(world: World, id: string): InstanceCheck | undefined {
  const row = world.get(placements, id)?.row;
  const template = row && templateOf(world, row);
  const check = template && remoteCheckOf(template);
  const port = row?.report?.state.ports.find(({ name }) => name === check?.port)?.port;
  return check === undefined || port === undefined ? undefined : { ...check, port };
}
