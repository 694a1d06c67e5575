/**
 * A restore, a rollback and a machine's revert keep the data that they replace, as a snapshot of each volume. So a rollback to that
 * snapshot undoes them. It is removed after a day, or earlier if room runs short (low-pools.ts).
 *
 * Only the node knows whether its pool has room for both. If it has not, the job fails and changes nothing. The next plan says so, and
 * that job goes on without the snapshot if it must, because a full pool must not bar a restore for good.
 */
import { agentSupports } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { replacedKeptMs } from "../../kernel/retention.ts";
import type { World } from "../../kernel/world.ts";
import { isResponding } from "../failover/volume-failover.ts";
import { showSetTimes } from "../../workloads/secret/with-data.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import type { Terms } from "../job/events.ts";
import { keptSnapshotName, ownSnapshotsMax, snapshotsMax } from "../job/limits.ts";
import type { Outcome, Snapshot } from "../job/shapes.ts";
import { jobsOf, replacedBy, replacesData, type VolumeJob, type VolumeJobRow } from "../job/state.ts";
import { describeVolume } from "../consent/volume.ts";
import { formatData } from "../consent/text.ts";
import { volumes } from "../volume/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { listSnapshotsOn } from "./blank-snapshots.ts";
import { isDataGone } from "./gone-data.ts";
import type { RestorePlan } from "./shapes.ts";
import { snapshotExcess } from "./snapshot-quota.ts";
import { catalogOf } from "./state.ts";
import { excludedFoldersOf, listSnapshots } from "./target.ts";

/** A removal that has failed is tried again after this time. */
const retryMs = 3_600_000;

/** Why a job on `node` might not keep the data of these volumes, or null. */
export function whyNotKept(world: World, disks: readonly string[], node: string): string | null {
  const lack = disks.some((volume) => hasLackedRoom(world, volume)) ? `${node} had no room for it at the last attempt` : null;
  return findObstacle(world, disks, node) ?? lack;
}

/** Whether a job has failed for the room of its snapshot since the volume's data was last replaced. */
function hasLackedRoom(world: World, volume: string): boolean {
  const newest = jobsOf(world, volume).findLast(
    ({ row }) => replacesData(row.task) && (row.state === "succeeded" || row.outcome.kept?.whyNot !== undefined),
  );
  return newest?.row.state === "failed";
}

function findObstacle(world: World, disks: readonly string[], node: string): string | null {
  for (const volume of disks) {
    const row = world.get(volumes, volume)?.row;
    if (row?.wanted !== "kept" || !row.used) return "there is none";
    if (row.node !== node && !isShared(row.driver)) return `${row.node} sets it aside`;
    if (listSnapshots(world, volume).filter(({ scheduled }) => !scheduled).length >= ownSnapshotsMax)
      return `${nameOfVolume(world, volume)} has ${ownSnapshotsMax} snapshots`;
  }
  return snapshotExcess(world, disks[0] ?? "", false, disks);
}

export function keepingTerms(world: World, { id, row }: VolumeJob, node: string): Pick<Terms, "keepAs" | "mustKeep"> {
  const disks = replacedBy(row);
  if (!replacesData(row.task) || findObstacle(world, disks, node) !== null) return {};
  const canRefuse = supports(world, "requiredUndo") && agentSupports(world, node, "requiredUndo");
  const isPromised = canRefuse && !disks.some((volume) => hasLackedRoom(world, volume));
  return { keepAs: keptSnapshotName(id), ...(isPromised && { mustKeep: true as const }) };
}

/** What a restore on the volume's own node would replace. Undefined while it has no data. */
export function planRestore(world: World, id: string): RestorePlan | undefined {
  const volume = world.get(volumes, id);
  if (volume?.row.used !== true || isDataGone(world, volume)) return undefined;
  const { node, driver } = volume.row;
  const staysThere = isShared(driver) || isResponding(world, node);
  const excluded = excludedFoldersOf(world, id);
  const { secretsSetAt, settingsSetAt } = showSetTimes(world, id);
  const secrets = Object.keys(secretsSetAt);
  return {
    ...(secrets.length > 0 && { secrets, secretsSetAt }),
    ...(Object.keys(settingsSetAt).length > 0 && { settingsSetAt }),
    ...(excluded.length > 0 && { excluded }),
    replaces: formatData(describeVolume(world, volume, "deleted"), { saysOnDisk: true }),
    ...(!staysThere && { staysOn: node }),
    whyNotKept: staysThere ? whyNotKept(world, [id], node) : `${node} sets it aside if it returns`,
  };
}

/** They go into the entry that ends the job, after its other events. A job that has failed may have replaced the data too. */
export function listKeptData(world: World, row: VolumeJobRow, { kept, snapshots }: Outcome, at: number): readonly DomainEvent[] {
  if (kept === undefined || kept.name !== row.order?.keepAs) return [];
  const snapshot: Snapshot = { name: kept.name, at, consistency: "stopped", scheduled: false, keptUntil: at + replacedKeptMs };
  return replacedBy(row).flatMap((id) => {
    const volume = world.get(volumes, id)?.row;
    if (volume === undefined || !kept.volumes.includes(id)) return [];
    const others = listSnapshots(world, id).filter(({ name, blank }) => blank === true || (snapshots?.includes(name) ?? true));
    return listSnapshotsOn(id, isShared(volume.driver) ? null : row.node, [...others, snapshot].slice(-snapshotsMax));
  });
}

/**
 * A snapshot whose day is over, and the event that goes with the request for its removal. That event puts the time off, so that a removal
 * which fails or waits does not hide the catalog's other due times.
 */
export function findExpired(world: World, volume: string, now: number): { name: string; postponed: DomainEvent } | undefined {
  const all = listSnapshots(world, volume);
  const expired = all.find(({ keptUntil }) => keptUntil !== undefined && keptUntil <= now);
  if (expired === undefined) return undefined;
  const snapshots = all.map((each) => (each === expired ? { ...each, keptUntil: now + retryMs } : each));
  return { name: expired.name, postponed: listSnapshotsOn(volume, catalogOf(world, volume).snapshotsOn, snapshots) };
}
