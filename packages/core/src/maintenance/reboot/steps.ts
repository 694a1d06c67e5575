/** What a reboot does next (docs/internals/maintenance.md). The controller asks whether there is anything, and the rule writes it. */
import { isInherited } from "../../cluster/cluster/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { advance } from "../operation/runner.ts";
import { asOperation, translate } from "./adapter.ts";
import { NodeRebootForgotten, RebootForgotten } from "./events.ts";
import { answerMs } from "./kind.ts";
import { keptMs, nodeReboots, type RebootRow } from "./state.ts";

export function planSteps(world: World, reboot: Stored<RebootRow>, now: number): readonly DomainEvent[] {
  const { id, row } = reboot;
  if (row.ended !== null) return now < row.ended.at + keptMs ? [] : forget(world, id);
  const operation = asOperation(world, reboot);
  const mustStop = operation.count("failure") > 0 || isInherited(world, row.requested.index);
  // No node begins before all agents have said that they can reboot.
  if (!mustStop && operation.count("preparing") > 0 && now < row.requested.at + answerMs) return [];
  return advance({ world, operation, now }).events.flatMap((event) => translate(world, id, event));
}

const forget = (world: World, id: string): readonly DomainEvent[] => [
  ...world.by(nodeReboots, "reboot", id).map((part) => NodeRebootForgotten.of(part.id, {})),
  RebootForgotten.of(id, {}),
];
