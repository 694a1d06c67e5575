import type { World } from "../../kernel/world.ts";
import { nodeSystems, pins, systemIdOf, installedIdOf } from "../../maintenance/rollout/state.ts";
import { hostDeployments } from "../objects/state.ts";

/**
 * Whether the node runs its pin's or its deployment's system. `installed` names the system that its installer wrote. Undefined unless a
 * host deployment selects the node, and it has said what it runs.
 */
export function runsDesiredSystem(world: World, node: string, installed: string): boolean | undefined {
  const row = world.get(nodeSystems, node)?.row;
  const pin = world.get(pins, node)?.row;
  const system = world.get(hostDeployments, row?.deployment ?? "")?.row.system;
  const running = row?.report?.running?.id;
  if (system === undefined || running === undefined) return undefined;
  const id = running === "installed" ? installedIdOf(installed) : running;
  return id === (pin === undefined ? systemIdOf(system) : (pin.artifact ?? id));
}
