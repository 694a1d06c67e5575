/** An entrance whose agent is below the floor serves the routes that it had. It would stay open to those whom a new guard is to keep out. */
import { agents } from "../cluster/agent/state.ts";
import { entrances } from "../delivery/ingress/state.ts";
import { reject, type Rejection } from "../kernel/command.ts";
import type { World } from "../kernel/world.ts";

/** `what` is the restriction that is asked for. */
export function outdatedEntranceRefusal(world: World, what: string): Rejection | undefined {
  const [node] = world
    .by(agents, "has", "outdated")
    .flatMap(({ id }) => (world.get(entrances, id) === undefined ? [] : id))
    .toSorted();
  if (node === undefined) return undefined;
  const message = `the entrance ${node} takes no orders until its agent is upgraded, and would go on without ${what}`;
  return reject("conflict", message, "upgrade the agents first: aether cluster upgrade");
}
