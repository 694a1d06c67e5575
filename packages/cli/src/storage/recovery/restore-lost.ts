/**
 * Fills the volumes of a cluster that was made from a backup. A rebuild and a drill both run this. It touches only volumes of which the
 * cluster has nothing but the record, so it can run again at any time.
 *
 * 1. The restores of an interrupted run end.
 * 2. Nodes read the repositories, because a new cluster knows no backup.
 * 3. An application that has lost all its volumes comes back from its newest whole backup, which holds one moment of them.
 * 4. Every other volume comes back from its own newest backup.
 *
 * In both cases a database replays its log to the end.
 */
import { findNewestSet } from "@aether/core/internal/storage/backup/newest";
import { repeatPlan } from "@aether/core/internal/storage/backup/restore-consent";
import type { SetShown, SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { formatRecovery, planRecovery, warnOfOlderFiles, type VolumeRecovery } from "@aether/core/internal/storage/recovery/plan";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import { nullIfNotFound, orNull } from "../../base/placement/read.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { readCatalog, readCatalogs, requestJob, type Session } from "../backup/api.ts";
import { foreignText, newerForeignText } from "../backup/text.ts";
import { unreadableText } from "@aether/core/internal/storage/backup/unreadable-text";
import { awaitJob, bringBack, type NotBack, reportRestored } from "./bring-back.ts";

export interface RestoredData {
  readonly volumes: readonly VolumeRecovery[];
  readonly notBack: readonly NotBack[];
}

/** While whole backups fail, each volume is backed up alone. One moment is not worth more than this much of their data. */
const wholeBackupLagMs = 86_400_000;

export async function restoreLostVolumes(session: Session): Promise<RestoredData> {
  const { api } = session;
  const openJobs = [...(await readCatalogs(api, undefined)).values()].flatMap(({ jobs }) => jobs);
  for (const { id, task } of openJobs) if (task.kind === "restore") await orNull(awaitJob(session, id));

  const volumes: VolumeRecovery[] = [];
  const notBack: NotBack[] = [];
  const byApplication = Map.groupBy(await listLostVolumes(api), ({ fullName }) => fullName?.split("/")[0]);
  for (const [application, lost] of byApplication) {
    const newest: VolumeRecovery[] = [];
    for (const volume of lost) newest.push(await planFromRepository(session, volume));
    const restored = await restoreTogether(session, application, newest);
    volumes.push(...restored.volumes);
    notBack.push(...restored.notBack);
  }
  return { volumes, notBack };
}

/** An agent that joined by hand and has followed the new cluster still has its data, also before it has measured it. */
async function listLostVolumes(api: Api): Promise<readonly VolumeShown[]> {
  const survivors = (await readActiveAgents(api)).filter(
    ({ member, agent }) => member === 0 && agent?.managed === false && agent.contact === "reachable",
  );
  const catalogs = await readCatalogs(api, undefined);
  const { items } = await allItems(api, volumesRoute, {});
  return items.filter(
    ({ id, node, deleting }) =>
      catalogs.get(id)?.isDataGone === true && !deleting && survivors.every(({ name }) => name !== node),
  );
}

async function planFromRepository(session: Session, volume: VolumeShown): Promise<VolumeRecovery> {
  const { api, shell } = session;
  const { id } = volume;
  const nothing = { backups: [], answeringNodes: [], hasReadyPeers: false };
  const { repository } = await readCatalog(api, id);
  if (repository === null) return planRecovery(volume, nothing);
  try {
    const { outcome } = await awaitJob(session, await requestJob(api, id, { kind: "list", from: id }));
    const { backups = [], foreign = [], isRepositoryMissing = false } = outcome;
    const newest = backups.at(-1);
    const doubt = isRepositoryMissing
      ? `there is no repository at ${repository}`
      : (unreadableText(outcome) ?? foreignText(foreign));
    if (newest === undefined && doubt !== undefined) throw new Failure(exit.notFound, doubt, "");
    shell.err(newerForeignText(foreign, newest?.at ?? 0, Infinity));
    // Only the catalog marks the backups of a deleted volume of this name.
    const catalog = await readCatalog(api, id);
    return planRecovery(volume, { ...nothing, backups: catalog.backups, log: catalog.log });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // Its backups may well exist, so nothing suggests giving the data up.
    const command = `aether volume backup list ${shownVolumeName(volume)} --refresh`;
    return { ...planRecovery(volume, nothing), source: { kind: "none", why: error.message, command } };
  }
}

async function restoreTogether(
  session: Session,
  application: string | undefined,
  newest: readonly VolumeRecovery[],
): Promise<RestoredData> {
  const { api } = session;
  const sets =
    application === undefined ? null : await clientOf(api).applicationBackups.list(application, {}).catch(nullIfNotFound);
  const whole = sets === null ? undefined : chooseWholeBackup(sets, newest);
  const volumes = newest.map((each) => takeFromWhole(each, whole));
  const notes = newest.map((each) => noteNewerBackup(each, whole));
  reportPlan(session, volumes, notes);
  if (application !== undefined && sets !== null && whole !== undefined) await restoreWhole(session, application, sets, whole);
  const isLost = async (id: string) => (await readCatalog(api, id)).isDataGone === true;
  return { volumes, notBack: await bringBack(session, volumes, isLost) };
}

export function reportPlan({ shell, isDrill }: Session, volumes: readonly VolumeRecovery[], notes: readonly string[]): void {
  if (isDrill) {
    for (const volume of volumes) shell.err(formatTestedBackup(volume));
    return;
  }
  for (const volume of volumes) shell.err(`${formatRecovery(volume, Date.now())}\n`);
  for (const warning of warnOfOlderFiles(volumes)) shell.err(`${warning}\n`);
  for (const note of notes) shell.err(note);
}

/** Empty without a backup, which the drill's result reports. */
function formatTestedBackup({ name, source }: VolumeRecovery): string {
  if (source.kind !== "backup") return "";
  return `${name}: testing backup ${source.set ?? source.backup}${source.replay === undefined ? "" : " and its log"}\n`;
}

/** Such a restore replaces all volumes of the application, so each of them must be lost. */
export function chooseWholeBackup(
  sets: Pick<SetsShown, "backups" | "obstacle">,
  lost: readonly VolumeRecovery[],
): SetShown | undefined {
  const whole = findNewestSet(sets.backups.filter(({ obstacle, madeFor }) => obstacle === null && madeFor === undefined));
  if (whole === undefined || sets.obstacle !== null) return undefined;
  // Any backup of an only volume is of one moment.
  const lagMs = whole.volumes.length === 1 ? 0 : wholeBackupLagMs;
  const isReplaceable = (part: SetShown["volumes"][number]): boolean => {
    const source = lost.find(({ volume }) => volume === part.volume)?.source;
    return (
      source?.kind === "backup" && (source.backup === part.backup || source.replay !== undefined || source.at <= whole.at + lagMs)
    );
  };
  return whole.volumes.every(isReplaceable) ? whole : undefined;
}

/** Empty unless the volume's newest backup is left unused for the sake of the whole one. */
export function noteNewerBackup({ volume, name, source }: VolumeRecovery, whole: SetShown | undefined): string {
  const part = whole?.volumes.find((each) => each.volume === volume);
  if (part === undefined || source.kind !== "backup" || source.backup === part.backup || source.replay !== undefined) return "";
  const command = `aether volume restore ${name} --backup ${source.set ?? source.backup}`;
  return `note: ${name} has a newer backup, which may not fit the application's other volumes; to take it: ${command}\n`;
}

function takeFromWhole(recovery: VolumeRecovery, whole: SetShown | undefined): VolumeRecovery {
  const part = whole?.volumes.find(({ volume }) => volume === recovery.volume);
  if (whole === undefined || part === undefined || "replay" in recovery.source) return recovery;
  const newest = recovery.source.kind === "backup" ? recovery.source : undefined;
  return { ...recovery, source: { ...newest, kind: "backup", backup: part.backup, at: whole.at, set: whole.id } };
}

/** After a failure the volumes are still lost. They are then tried one by one from the same backup, which shows whose fault it is. */
async function restoreWhole(session: Session, application: string, sets: SetsShown, whole: SetShown): Promise<void> {
  const restored = whole.volumes.map(({ volume }) => volume);
  const body = { backup: whole.id, ...(sets.logs && { toEndOfLog: true as const }), ...repeatPlan(sets.volumes, restored) };
  const requested = await orNull(clientOf(session.api).applicationBackups.restore(application, once({ body })));
  const ended = [];
  for (const job of requested?.answer.jobs ?? []) ended.push(await orNull(awaitJob(session, job)));
  await reportRestored(
    session,
    ended.filter((job) => job !== null),
  );
}
