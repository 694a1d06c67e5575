/** How a volume's row keeps track of the data on its former nodes. */
import { asideTimeOf } from "../job/limits.ts";
import type { VolumeRow } from "./row.ts";

export const leftoversMax = 16;

export function withReportedLeftovers(row: VolumeRow, node: string, folders: readonly string[]): VolumeRow {
  const leftEmptyOn = row.leftEmptyOn?.filter((other) => other !== node);
  const reported = { ...row, leftovers: leftoversWith(row, node, folders), ...(leftEmptyOn && { leftEmptyOn }) };
  const hasAside = folders.some((folder) => asideTimeOf(folder) !== undefined);
  // What was written to a volume that was taken for empty is the only copy, like the last writes before a failover.
  if (hasAside && row.isWatched === true)
    return { ...reported, failedOverFrom: [...new Set(row.failedOverFrom).add(node)].slice(-leftoversMax) };
  if (row.failedOverFrom === undefined || hasAside) return reported;
  return { ...reported, failedOverFrom: row.failedOverFrom.filter((other) => other !== node) };
}

export function leftoversWith({ leftovers }: VolumeRow, node: string, folders: readonly string[] | null): VolumeRow["leftovers"] {
  const others = leftovers.filter((each) => each.node !== node);
  return folders?.length === 0 ? others : [...others, { node, folders }].slice(-leftoversMax);
}
