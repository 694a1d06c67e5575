/**
 * Replays the log on a downloaded base backup, and leaves a cleanly stopped database on a new timeline.
 *
 * PostgreSQL takes a damaged record for the end of its log. So a replay to a time names the record that it must reach, and the end of any
 * other is compared with the end of the files.
 */
import { appendFile, open, readdir, symlink, truncate, unlink } from "node:fs/promises";
import { join } from "node:path";
import type { ReplayTarget } from "@aether/core/internal/storage/database/kinds";
import { ifErrno, setAccess, type OpenFolder } from "../../../workloads/runtime/container/filling/open-folder.ts";
import type { Engine, FetchedLog, Stage } from "../engine.ts";
import { backupEndFile } from "./base-backup.ts";
import { pathOf, readText, withFile, withFolder } from "../folder-files.ts";
import { awaitEnd } from "../await-end.ts";
import { linesOf } from "../program-output.ts";
import { explainEnd } from "./programs.ts";
import { startSingleUser } from "./single-user.ts";
import { logSlot } from "./slot.ts";
import { writeOwnedFile } from "./standby-files.ts";
import { damaged, findLastCommit } from "./stop-point.ts";
import * as wal from "./wal.ts";

/** What pg_wal holds for the replay. */
interface Log {
  readonly segmentBytes: number;
  readonly segments: readonly string[];
  /** The newest. */
  readonly timeline: number;
  readonly backupEnd: number;
  /** Of the pieces, or of the base backup if that is later. */
  readonly end: number;
}

/** The slot keeps the new timeline from its start, so the log's copy goes on without a gap. The service may allow no slot by now. */
const createSlotSql =
  `select pg_create_physical_replication_slot('${logSlot}', true) ` +
  "where current_setting('wal_level') <> 'minimal' and current_setting('max_replication_slots') <> '0'";

/** The image's shell runs beside the agent and may replace a folder by a link, so the agent holds the data folder by its descriptor. */
export const prepare: Engine["prepare"] = (stage, fetched, forkedAt) => {
  const steps = stage.database.path.split("/").filter((name) => name !== "");
  return withFolder(join(stage.folder.onNode, ...steps.map(() => "..")), steps, ({ handle }) => {
    const folder = { ...stage.folder, onNode: `/proc/self/fd/${handle.fd}` };
    return prepareHeld({ ...stage, folder }, fetched, forkedAt);
  });
};

async function prepareHeld(stage: Stage, fetched: FetchedLog | null, forkedAt: number | undefined): Promise<void> {
  const folder = stage.folder.onNode;
  const log = await withFolder(folder, [wal.walFolder], (into) => gatherLog(folder, into, fetched));
  const target = await chooseTarget(stage, log, fetched?.target ?? { kind: "end" });
  await replay(stage, log, target);

  const timeline = log.timeline + 1;
  const reached = (await wal.readHistory(folder, timeline)).ancestors.at(-1)?.to ?? 0;
  if (target.length === 0 && reached < log.end) {
    const place = `${wal.formatLsn(reached)}, before its end at ${wal.formatLsn(log.end)}`;
    throw new Error(`${damaged}: its replay has stopped at ${place}`);
  }
  const note = wal.formatRestoreNote(forkedAt);
  await withFile(folder, `${wal.walFolder}/${wal.historyName(timeline)}`, (file) =>
    appendFile(pathOf(file), note, { flush: true }),
  );
  await withFolder(folder, [wal.walFolder], async (left) => {
    for (const name of log.segments) if ((await left.inspect(name))?.isSymbolicLink()) await unlink(left.at(name));
  });
  for (const name of [backupEndFile, "backup_label.old"]) await unlink(join(folder, name)).catch(ifErrno("ENOENT"));
}

/**
 * Links the fetched segments into pg_wal, where copies would take of the volume's size. The base backup's own segments stay: they are whole,
 * whereas the first fetched one may lack its beginning.
 */
async function gatherLog(dataFolder: string, into: OpenFolder, fetched: FetchedLog | null): Promise<Log> {
  const listSegments = async () => (await readdir(into.at("."))).filter((name) => wal.segmentPattern.test(name)).toSorted();
  const [first] = await listSegments();
  const noted = await readText(dataFolder, backupEndFile);
  if (first === undefined || noted === undefined) throw new Error("the data is no base backup of PostgreSQL");
  const segmentBytes = wal.parseSegmentBytes((await into.inspect(first))?.size);
  const backupEnd = wal.parseLsn(noted.trim());

  let end = backupEnd;
  const { onNode = "", folder = "" } = fetched ?? {};
  for (const name of fetched === null ? [] : (await readdir(onNode)).toSorted()) {
    const isNew = (await into.inspect(name)) === undefined;
    if (wal.historyPattern.test(name) && isNew) {
      await using copy = await open(into.at(name), "wx");
      await copy.writeFile((await readText(onNode, name)) ?? "", "latin1");
      await setAccess(copy, await into.handle.stat(), 0o600);
    }
    if (!wal.segmentPattern.test(name)) continue;
    await withFile(onNode, name, async (file) => {
      // The names are sorted by their timelines first, so the last one ends the newest.
      end = Math.max(backupEnd, wal.startOf(name, segmentBytes) + (await file.stat()).size);
      await truncate(pathOf(file), segmentBytes);
    });
    if (isNew) await symlink(`${folder}/${name}`, into.at(name));
  }
  const segments = await listSegments();
  return { segmentBytes, segments, timeline: wal.timelineOf(segments.at(-1) ?? first), backupEnd, end };
}

/** The settings that stop the replay. None: it goes to the end. */
async function chooseTarget(stage: Stage, log: Log, target: ReplayTarget): Promise<readonly string[]> {
  if (target.kind === "end") return [];
  stage.reportStep("finding that time in the database's log");
  const { ancestors } = await wal.readHistory(stage.folder.onNode, log.timeline);
  const all = [...ancestors, { timeline: log.timeline, from: ancestors.at(-1)?.to ?? 0, to: log.end }];
  const stretches = all.map((stretch) => ({ ...stretch, from: Math.max(stretch.from, log.backupEnd) }));
  const last = await findLastCommit(stage, stretches, log.segmentBytes, target.at);
  return [last === undefined ? "recovery_target=immediate" : `recovery_target_lsn=${wal.formatLsn(last)}`];
}

async function replay(stage: Stage, log: Log, target: readonly string[]): Promise<void> {
  stage.reportStep("replaying the database's log");
  await writeOwnedFile(stage.folder.onNode, "recovery.signal", "");
  const execution = await startSingleUser(stage, "template1", createSlotSql, listReplaySettings(log, target));
  execution.stdout.resume();
  const numbers = new Map(log.segments.map((name, at) => [name, at + 1]));
  linesOf(execution.stderr).on("line", (line) => {
    if (numbers.has(line))
      stage.reportStep(`replaying the database's log: ${Math.floor((10 * (numbers.get(line) ?? 0)) / numbers.size) * 10}%`);
  });
  const ended = await awaitEnd(execution, stage.signal);
  if (ended.code === 0) return;
  const isCut = /recovery ended before|WAL ends before|could not locate required checkpoint/.test(ended.complaints);
  throw new Error(`${isCut ? damaged : "PostgreSQL cannot replay its log"}: ${explainEnd(ended)}`);
}

function listReplaySettings({ timeline }: Log, target: readonly string[]): readonly string[] {
  const unset = ["", "_lsn", "_name", "_time", "_xid"].map((ending) => `recovery_target${ending}=`);
  return [
    // The command finds nothing, so the server reads pg_wal. Its output is the progress.
    "restore_command=echo %f >&2; exit 1",
    ...unset,
    ...target,
    `recovery_target_timeline=${timeline}`,
    "recovery_target_inclusive=on",
    "recovery_target_action=promote",
    "recovery_min_apply_delay=0",
    "recovery_end_command=",
    "archive_cleanup_command=",
  ];
}
