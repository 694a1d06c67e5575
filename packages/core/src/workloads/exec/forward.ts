/** Who may forward a connection to which port of an instance. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { templateOf } from "../placement/decide.ts";
import type { PlacementRow } from "../placement/state.ts";
import { execRefusal } from "../tenant/policy.ts";
import { nameOfWorkload } from "../names/resolve.ts";

/** `port` is a name. The caller must be one who sees the placement. */
export function forwardRefusal(
  world: World,
  caller: Pick<Identity, "name">,
  placement: PlacementRow,
  port: string,
): Rejection | null {
  const { workload, ended } = placement;
  const hint = `aether workload show ${nameOfWorkload(world, workload)}`;
  const template = templateOf(world, placement);
  // This comes before the policy, which forbids what has ended: a client tries again after a conflict, and gives up when it is forbidden.
  if (ended !== null || template === undefined) return reject("conflict", "the instance has ended", hint);
  const refusal = execRefusal(world, caller, placement);
  if (refusal !== null) return refusal;
  if (!template.ports.some(({ name, protocol }) => name === port && protocol !== "udp"))
    return reject("not_found", `the instance declares no TCP port ${port}`, hint);
  return null;
}
