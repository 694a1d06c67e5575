import type { DomainEvent } from "../../../kernel/event.ts";
import type { World } from "../../../kernel/world.ts";
import { DatabaseFlushRequested } from "../../database/events.ts";
import { databases } from "../../database/state.ts";
import type { JobTask } from "../../job/shapes.ts";

/** The restore may run on another node than the database, and only a piece can prove that nothing more was written up to its time. */
export function requestFlush(world: World, task: JobTask): readonly DomainEvent[] {
  if (task.kind !== "restore" || task.replay?.kind !== "time") return [];
  const row = world.get(databases, task.from)?.row;
  const until = task.replay.at;
  return row?.terms == null || until <= (row.flushUntil ?? 0) ? [] : [DatabaseFlushRequested.of(task.from, { until })];
}
