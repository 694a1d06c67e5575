/** The restores of one volume. */
import { secondText } from "@aether/core/internal/kernel/text/day-text";
import { formatLogsAfterBackup } from "@aether/core/internal/storage/backup/point-in-time/plan-text";
import { isLost } from "@aether/core/internal/storage/backup/restore-consent";
import { beforeRenameHint } from "@aether/core/internal/storage/backup/sets/plan-text";
import { pathsMax } from "@aether/core/internal/storage/job/limits";
import type { JobTask } from "@aether/core/internal/storage/job/shapes";
import { isPartial } from "@aether/core/internal/storage/job/state";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { shownBackupId } from "@aether/core/internal/storage/backup/newest";
import { nullIfNotFound } from "../../base/placement/read.ts";
import { readVolume } from "../../base/placement/volumes.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { checkedVolume, listBackups, readCatalog, requestJob } from "./api.ts";
import {
  findBackup,
  noBackup,
  parseSecond,
  parseSelector,
  pickBackup,
  requireSnapshot,
  takeReplay,
  type BackupChoice,
} from "./choose.ts";
import { downloadPaths } from "./download.ts";
import { readPlan, requireUndo } from "./plan.ts";
import { replaceData } from "./restore.ts";
import { checkedPath } from "./stream.ts";
import type { Restore, VolumeSubject } from "./subject.ts";
import { backupText, foreignText, newerForeignText, warningsOf } from "./text.ts";
import { oneJob } from "./work.ts";

export const otherRestores = {
  to: (volume: VolumeSubject) => downloadPaths(volume, readPaths(volume), () => chooseBackup(volume)),
  aside: async (volume: VolumeSubject) => replaceData(volume, await planReclaim(volume)),
};

export async function planRestore(volume: VolumeSubject): Promise<Restore> {
  const paths = readPaths(volume);
  // A script's empty variable must not turn the restore of one path into that of the whole volume.
  if (paths.includes("")) throw usage("--path names the whole volume", "for that, leave out --path");
  if (paths.length > pathsMax) throw usage(`a restore takes at most ${pathsMax} paths`, "name the folder that holds them");
  const node = volume.call.text("node");
  const place = node === undefined ? {} : { node };
  const replay = paths.length === 0 ? await chooseReplay(volume) : undefined;
  if (replay !== undefined)
    return planTask(volume, { ...replay.task, ...place }, `the state of ${secondText(replay.at)}`, replay.at);

  const { from, backup, what, at } = await chooseBackup(volume);
  const [path, ...morePaths] = paths;
  const part = { ...(path !== undefined && { path }), ...(morePaths.length > 0 && { morePaths }) };
  const task = { kind: "restore", from, backup, ...place, ...part } as const;
  const { named, until } = parseSelector(volume);
  const isNewest = named === undefined && until === Infinity && path === undefined && from === volume.id;
  const catalog = isNewest ? await readCatalog(volume.api, from) : undefined;
  if (catalog?.log?.recovery === undefined) return planTask(volume, task, what, at);

  // A person who has lost the data wants all of it back. One who replaces present data wants to go back, and names the time for that.
  const isRecovery = isLost(catalog);
  volume.shell.err(formatLogsAfterBackup({ [from]: { ...catalog.log, fullName: volume.name } }, isRecovery));
  if (!isRecovery) return planTask(volume, task, what, at);
  return planTask(volume, { ...task, replay: catalog.log.recovery.replay }, `${what} and the log since`, Infinity);
}

/** The restore to the time of `--at`, if the volume has a database that can return to it. */
async function chooseReplay(subject: VolumeSubject) {
  const { api, call, id } = subject;
  const at = parseSecond(subject);
  if (at === undefined) return undefined;
  const from = checkedVolume(call.text("from-volume") ?? id);
  let catalog = await readCatalog(api, from, at).catch(nullIfNotFound);
  if (catalog === null || catalog.repository === null) return undefined;
  // A new cluster knows no backup, and a dead node has not told where its log ends.
  if (catalog.timePlan?.kind !== "replay" && (catalog.log !== undefined || catalog.backups.length === 0)) {
    await listBackups(subject, from, from);
    catalog = await readCatalog(api, from, at);
  }
  const { until } = parseSelector(subject);
  const hasBackup = catalog.backups.some((backup) => backup.at <= until);
  const replay = takeReplay(subject, catalog.timePlan, hasBackup);
  const task = replay?.volumes[0]?.task;
  return replay !== undefined && task?.kind === "restore" ? { task, at: replay.at } : undefined;
}

export async function planRevert(volume: VolumeSubject, name: string): Promise<Restore> {
  const { at } = requireSnapshot(volume, (await readCatalog(volume.api, volume.id)).snapshots, name);
  return planTask(volume, { kind: "rollback", name }, `snapshot ${name} of ${momentText(at)}`, at);
}

export async function planUndo(volume: VolumeSubject): Promise<Restore> {
  const { task, at } = await requireUndo(volume, volume.id);
  return planTask(volume, task, `what it held until ${momentText(at)}`, at);
}

async function planReclaim(volume: VolumeSubject): Promise<Restore> {
  const { api, call, name } = volume;
  const named = call.text("aside");
  const found = (await readCatalog(api, volume.id)).setAside?.find(({ id }) => id === named);
  const seeList = `see: aether volume backup list ${name}`;
  if (found === undefined)
    throw new Failure(exit.notFound, `${name} has no data ${JSON.stringify(named)} that is set aside`, seeList);
  const { node, time, at } = found;
  return planTask(volume, { kind: "reclaim", node, time }, `what ${node} set aside at ${momentText(at)}`);
}

async function planTask(volume: VolumeSubject, task: JobTask, what: string, dataAt?: number): Promise<Restore> {
  const { api, id, name } = volume;
  const { plans, fates, secrets, consent } = await readPlan(volume, [id], {
    node: "node" in task ? task.node : undefined,
    dataAt,
  });
  const excluded = task.kind === "restore" ? plans[0]?.excluded : undefined;
  const leftOut =
    excluded && `backups leave out ${printable(excluded.join(", "))}; what this backup has left out stays as it is\n`;
  const part = isPartial(task) ? `${readPaths(volume).join(", ")} in ` : "";
  return {
    volumes: [id],
    plan: [fates, leftOut, isPartial(task) ? "" : secrets].join(""),
    question: `this replaces ${part || "the data of "}${name} with ${what}${formatRestarts(await readVolume(api, id))}`,
    request: async () =>
      oneJob(await requestJob(api, id, task, consent), ({ node }) => `${part}${name} on ${node} is restored from ${what}`),
  };
}

function formatRestarts(volume: VolumeShown | undefined): string {
  if (volume?.inUse !== true) return "";
  return volume.users === undefined ? ", and restarts its instance" : `, and restarts its users: ${volume.users.join(", ")}`;
}

function readPaths({ call }: VolumeSubject): readonly string[] {
  return [...new Set(call.texts("path").map(checkedPath))];
}

/** With `--from-volume`, it is a backup of that volume. */
export async function chooseBackup(subject: VolumeSubject): Promise<BackupChoice> {
  const { api, call, shell, id: volume, name } = subject;
  const from = checkedVolume(call.text("from-volume") ?? volume);
  const fromName = nameFor(call, from);
  const selector = parseSelector(subject);
  const catalog = await readCatalog(api, volume);
  shell.err(warningsOf(catalog));
  const isOwn = from === volume;
  const series = {
    volume,
    from,
    owner: fromName,
    known: isOwn ? catalog.backups : [],
    listCommand: `aether volume backup list ${name}`,
  };
  const whose = isOwn ? "" : `${fromName}'s `;
  // The catalog lists only the newest backups. A named one that it lacks is passed on, for the node to find in the repository.
  if (selector.named !== undefined) {
    // The id may be that of an application's backup, which only the list of its parts leads to.
    const { backup: own, listed } = await findBackup(subject, series, selector);
    const known = own ?? pickBackup(series, listed?.foreign ?? [], selector);
    return {
      volume,
      from,
      backup: known?.id ?? selector.named,
      shownId: known === undefined ? selector.named : shownBackupId(known),
      what: `${whose}backup ${known === undefined ? selector.named : backupText(known)}`,
      at: isOwn ? own?.at : undefined,
    };
  }

  const { backup, listed } = await findBackup(subject, series, selector);
  const { foreign = [] } = listed ?? catalog;
  if (backup === undefined) {
    const { others = [] } = listed ?? {};
    const hint =
      others.length > 0 ? `it has some of ${others.join(", ")}; name one with --from-volume` : `see: aether volume show ${name}`;
    throw noBackup(`backup of ${fromName}`, selector, foreignText(foreign) ?? `${hint}; ${beforeRenameHint}`);
  }
  shell.err(newerForeignText(foreign, backup.at, selector.until));
  if (backup.isOwnerUnknown === true)
    shell.err(
      `warning: backup ${shownBackupId(backup)} does not say whose it is; any volume that had the id ${from} may have made it\n`,
    );
  return {
    volume,
    from,
    backup: backup.id,
    shownId: shownBackupId(backup),
    what: `${whose}backup ${backupText(backup)}`,
    at: isOwn ? backup.at : undefined,
  };
}
