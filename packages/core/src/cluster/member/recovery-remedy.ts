/** The first remedy for whatever waits for the data on a lost node. */
import type { Cost, Remedy } from "../../kernel/remedy.ts";
import { minuteText } from "../../kernel/text/day-text.ts";
import type { World } from "../../kernel/world.ts";
import { findLastBackupTime } from "../../storage/backup/state.ts";
import { hasCurrentLog } from "../../storage/database/state.ts";
import { isCurrent, peersOf } from "../../storage/drbd/state.ts";
import { listKeptVolumes, type Volume } from "../../storage/volume/state.ts";

/** Undefined unless a volume of the node has a copy or a backup. The command gives up no volume, also if others have neither. */
export function recoveryRemedy(world: World, node: string): Remedy | undefined {
  const held = listKeptVolumes(world, node);
  const unmirrored = held.filter(({ row }) => !peersOf(row).some((copy) => isCurrent(world, copy)));
  const withoutLog = unmirrored.filter(({ id }) => !hasCurrentLog(world, id));
  const copyTimes = withoutLog.flatMap((volume) => newestCopyAt(world, volume) ?? []);
  const remedy = {
    when: "if its host will not come back, to bring its data back on other nodes",
    command: `aether node recover ${node}`,
  };
  const hasLog = withoutLog.length < unmirrored.length;
  if (copyTimes.length > 0) {
    const { kind, text } = writesSince(Math.min(...copyTimes));
    return { ...remedy, cost: { kind, text: hasLog ? `${text}; of a database, only the last minute` : text } };
  }
  if (hasLog) return { ...remedy, cost: { kind: "recent-writes", text: "its database's last minute of writes" } };
  return unmirrored.length < held.length ? remedy : undefined;
}

export const writesSince = (at: number): Cost => ({ kind: "recent-writes", text: `the writes since ${minuteText(at)}` });

function newestCopyAt(world: World, { id, row }: Volume): number | undefined {
  const times = [row.replica?.copy?.asOf, findLastBackupTime(world, id)].filter((at) => at !== undefined);
  return times.length === 0 ? undefined : Math.max(...times);
}
