/** What happens to data if the nodes never return. Each volume comes back from where `aether node recover` would take it. */
import { spanText } from "../../kernel/text/span-text.ts";
import type { World } from "../../kernel/world.ts";
import { showLog } from "../../storage/backup/point-in-time/window.ts";
import { showCatalog } from "../../storage/backup/show.ts";
import { catalogOf } from "../../storage/backup/state.ts";
import { isAwaited } from "../../storage/drbd/order.ts";
import { peersOf } from "../../storage/drbd/state.ts";
import { volumeFailsOver } from "../../storage/failover/automatic.ts";
import { isResponding, usersOfVolume } from "../../storage/failover/volume-failover.ts";
import { olderFilesText, planRecovery } from "../../storage/recovery/plan.ts";
import { showVolume } from "../../storage/volume/show.ts";
import { listKeptVolumes, viewersOf, volumes, type Volume } from "../../storage/volume/state.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { placements } from "../../workloads/placement/state.ts";
import { applicationOfSpec, isLeftByRemoval, workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { nextDueTime } from "../../workloads/spec/schedule.ts";
import { findOwningService } from "../../workloads/workload/owned.ts";
import { wantsInstances, workloads } from "../../workloads/workload/state.ts";
import type { Aftermath } from "./aftermath.ts";
import { adviseFailover, moreMembers } from "./instance-impact.ts";
import { returns, waits, type Impact } from "./subjects.ts";
import { isSetInSync, wantsStandby } from "../../storage/failover/with-standby.ts";
import { mustWait, silenceMs } from "../../storage/standby/order.ts";
import { standbyOf } from "../../storage/standby/state.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

export interface DataLoss {
  readonly application: string;
  /** Null: all of the volume's data. */
  readonly since: number | null;
  readonly cause: string;
  readonly improvement: string;
  readonly isReplayed?: true;
  /** Set for a stopped user of the volume, which has no instance whose loss would show the wait. */
  readonly wait?: Impact | undefined;
}

/** The largest loss first. */
export function listDataLosses(aftermath: Aftermath, now: number): readonly DataLoss[] {
  const losses = aftermath.nodes
    .flatMap((node) => listKeptVolumes(aftermath.silent, node))
    .filter(({ id, row }) => row.used && !isLeftByRemoval(aftermath.before, id))
    .flatMap((volume) => {
      const loss = findDataLoss(aftermath, volume, now);
      return loss === undefined ? [] : { ...loss, wait: findWaitOfStopped(aftermath, volume, loss.application) };
    })
    .toSorted((one, other) => (one.since ?? 0) - (other.since ?? 0));
  return losses.map((loss) => {
    const database = losses.find(({ application, isReplayed }) => application === loss.application && isReplayed === true);
    if (loss.isReplayed === true || database?.since == null) return loss;
    const note = `its database loses only the last ${spanText(now - database.since)}, so ${olderFilesText}`;
    return { ...loss, cause: `${loss.cause}; ${note}` };
  });
}

function findDataLoss({ before, silent }: Aftermath, volume: Volume, now: number): DataLoss | undefined {
  const workload = before.get(workloads, workloadOfVolume(before, volume.id));
  const peers = workload?.row.spec.template.peers === undefined ? [] : before.by(placements, "workload", workload.id);
  if (peers.some((peer) => isReady(silent, peer))) return undefined;
  const { backups, repository } = showCatalog(before, volume.id);
  const log = showLog(before, volume.id, now);
  const { name, source } = planRecovery(showVolume(before, volume, now), {
    backups,
    log,
    answeringNodes: viewersOf(volume.row).filter((node) => isResponding(silent, node)),
    hasReadyPeers: false,
  });
  const application = (workload && applicationOfSpec(before, workload.row.spec)) ?? volume.row.keptFor ?? workload?.id ?? name;
  switch (source.kind) {
    case "copy":
      return undefined;
    case "replica": {
      // An image's unused VOLUME beside a database.
      if (volume.row.replica?.copy?.bytes === 0 && isSetInSync(before, volume)) return undefined;
      const improvement = wantsStandby(before, volume.id)
        ? `bring its standby back in sync: aether volume show ${name}`
        : `shorten replicate_every of ${name}, or give it synchronous copies`;
      return {
        application,
        since: source.at,
        cause: `volume ${name} comes back from its replica on ${source.node}`,
        improvement,
      };
    }
    case "backup": {
      const improvement = adviseFailover(application);
      const doubt =
        repository?.startsWith("/") === true
          ? `, provided that ${repository} is a file server's folder, and not on the lost node's own disk`
          : "";
      if (source.replay !== undefined) {
        const origin = log?.window.length === 0 ? "its last backup, until its log is copied" : "its last backup and its log";
        const cause = `the database in ${name} comes back from ${origin}${doubt}`;
        return { application, since: source.at, cause, improvement, isReplayed: true };
      }
      const cause = `volume ${name} comes back from its last backup${doubt}; ${describeSchedule(before, volume.id, source.at)}`;
      return { application, since: source.at, cause, improvement };
    }
    case "none": {
      const improvement = `back ${name} up: docs/guides/storage/volume-backups.md`;
      return { application, since: null, cause: `volume ${name} has no current copy elsewhere, and no backup`, improvement };
    }
  }
}

/** A stop does not spare the person who must bring the data back. Only a replica that may take over does. */
function findWaitOfStopped(
  { before, silent, keepsQuorum }: Aftermath,
  { id, row }: Volume,
  application: string,
): Impact | undefined {
  const workload = before.get(workloads, workloadOfVolume(before, id));
  if (workload === undefined || workload.row.spec.type === "job") return undefined;
  if (workload.row.spec.replicas > 0 && wantsInstances(workload.row)) return undefined;
  const hasCopy = row.replica?.copy != null && isResponding(silent, row.replica.node);
  if (keepsQuorum && hasCopy && volumeFailsOver(before, id)) return undefined;
  const name = fullNameOf(before, findOwningService(before, workload)?.id ?? workload.id);
  return waits(`${name} needs its data on ${row.node} to start again`, adviseFailover(application));
}

/** The age of the last backup holds only for this moment. Just before a scheduled backup, a loss costs the whole time since the previous one. */
function describeSchedule(world: World, volume: string, lastBackupAt: number): string {
  const next = catalogOf(world, volume).next.backup;
  if (next === null) return "no further backup is scheduled, so the loss grows";
  const followingAt = nextDueTime(next.schedule, next.at) ?? next.at;
  const gapMs = Math.max(next.at - lastBackupAt, followingAt - next.at);
  return `with its schedule, a loss just before a backup can cost ${spanText(gapMs)}`;
}

/** The silence, the report, and the way of the release to the primary. */
const releaseMs = silenceMs + 2_000;

/** By workload. A primary holds all writes from the loss of a DRBD peer or a standby until the leader has given that copy up. */
export function findFrozenWriters({ nodes, before, keepsQuorum, untilLostMs }: Aftermath): ReadonlyMap<string, Impact> {
  const frozen = new Map<string, Impact>();
  for (const { id, row } of nodes.flatMap((node) => before.by(volumes, "copied", node))) {
    const standby = standbyOf(before, { id, row });
    const losesStandby = standby !== undefined && mustWait(standby);
    const losesPeer = peersOf(row).some((copy) => isAwaited(copy) && nodes.includes(copy.node));
    if (nodes.includes(row.node) || !(losesStandby || losesPeer)) continue;
    const cause = `writes to ${nameOfVolume(before, id)} pause until a leader gives up its lost copy`;
    const impact = keepsQuorum ? returns(losesStandby ? releaseMs : untilLostMs, cause, null) : waits(cause, moreMembers);
    for (const user of usersOfVolume(before, id)) frozen.set(user.row.workload, impact);
  }
  return frozen;
}
