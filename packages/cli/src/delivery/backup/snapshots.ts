/** What the commands on an application's snapshots share. */
import type { SnapshotsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { clientOf } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { checkedSnapshot } from "../../storage/backup/api.ts";
import type { Target } from "./target.ts";

export type SnapshotShown = SnapshotsShown["snapshots"][number];

export async function readSnapshots({ api, application, scope }: Target): Promise<SnapshotsShown> {
  return clientOf(api).applicationBackups.snapshots(application, { query: scope });
}

export function findSnapshot({ name }: Target, { snapshots }: SnapshotsShown, wanted: string): SnapshotShown {
  checkedSnapshot(wanted);
  const found = snapshots.find((each) => each.name === wanted);
  if (found !== undefined) return found;
  throw new Failure(exit.notFound, `${name} has no snapshot ${wanted}`, `see: aether app snapshot list ${name}`);
}

export const formatLeftOutDisks = ({ leftOut }: SnapshotsShown): string =>
  leftOut.length === 0
    ? ""
    : `warning: the snapshot lacks ${leftOut.join(", ")}; for machines, see: aether workload snapshot --help, ` +
      `and for per_node on absent or too many nodes: aether volume snapshot --help\n`;
