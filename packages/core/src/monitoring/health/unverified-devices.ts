/** What `aether health` says of fence devices that may be another host's. It is a note, so that an upgrade changes no script's exit code. */
import { nodeOfMachine } from "../../cluster/fence-levels/effective-levels.ts";
import { fencings } from "../../fencing/levels/state.ts";
import { unverifiedPositions, verifyCommand } from "../../fencing/levels/verified.ts";
import type { World } from "../../kernel/world.ts";
import { someOf } from "../../kernel/text/some-of.ts";

export function unverifiedDeviceNotes(world: World): readonly string[] {
  const declared = new Set(Array.from(world.all(fencings), ({ id }) => nodeOfMachine(world, id) ?? id));
  const nodes = [...declared].filter((node) => unverifiedPositions(world, node).length > 0).toSorted();
  const [first] = nodes;
  if (first === undefined) return [];
  const effect = "they free no singleton that runs on";
  return [`fence devices of ${someOf(nodes, 5)} are not verified, so ${effect}; verify by a reboot: ${verifyCommand(first)}`];
}
