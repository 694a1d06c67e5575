/**
 * When a leader's clock ran ahead and was put right, the times in the log stand still until the clock has caught up or an operator sets them
 * back (repair-time.ts). In that stretch no time says which entries had been written by then.
 */
import { reject, type DecideContext, type Decision } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import type { RecordLogTimeAhead } from "./commands.ts";
import { LogTimeAhead } from "./events.ts";
import { clusters } from "./state.ts";

/** A smaller lead is within the usual skew of clocks, and is not recorded. */
export const aheadLeastMs = 1_000;

export function decideTimesAhead(world: World, command: typeof RecordLogTimeAhead.Type, context: DecideContext): Decision {
  const { id, clock } = command;
  const { at } = context;
  const row = world.get(clusters, id)?.row;
  if (row === undefined)
    return reject("not_found", `there is no cluster ${id} here`, "aether cluster bootstrap FILE initialises it");
  if (at - clock <= aheadLeastMs || row.timesAhead?.at(-1)?.log === at) return { events: [] };
  return { events: [LogTimeAhead.of(id, { clock })] };
}
