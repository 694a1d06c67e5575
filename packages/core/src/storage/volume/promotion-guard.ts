/**
 * A recovery may have lost the promotion of a replica, and only the replica's node can say so. An operator who stops waiting for that node
 * lets the instance start from the old primary's data, so each such volume must be named. Every way to settle a generation passes here.
 */
import { agents, reportedIn } from "../../cluster/agent/state.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import { reject, type Decision } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import type { Consent } from "../../cluster/consent/commands.ts";
import { volumesInDoubt } from "./in-doubt.ts";
import { showVolume } from "./show.ts";
import { volumes } from "./state.ts";
import type { Proposal } from "../../kernel/guard.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

export function guardLostPromotions({ world, command, context, decision }: Proposal): Decision {
  if (decision.events.length === 0) return decision;
  const { confirmVolumes = [] } = command as Consent;
  const [first, ...others] = findInDoubt(world, context.at).filter((id) => !confirmVolumes.includes(id));
  if (first === undefined) return decision;
  const name = nameOfVolume(world, first);
  const named = others.length === 0 ? name : `${name} and ${others.length} more`;
  const message = `an agent that has not reported may have newer data of ${named}`;
  return reject("conflict", message, "bring it back; or, to go on with data that may be old: aether agent abandon");
}

function findInDoubt(world: World, now: number): readonly string[] {
  const generation = currentGeneration(world)?.generation;
  const unreported = world
    .by(agents, "standing", "active")
    .flatMap(({ id, row }) => (reportedIn(row) === generation ? [] : [id]));
  if (unreported.length === 0) return [];
  const shown = Array.from(world.all(volumes), (volume) => showVolume(world, volume, now));
  return volumesInDoubt(shown, unreported).toSorted();
}
