/**
 * A base backup by the low-level interface (PostgreSQL's manual, "Making a Base Backup Using the Low Level API"). One session begins and ends
 * it, and its temporary slot keeps each segment until the agent has copied that. So a backup that dies leaves nothing in the server.
 */
import { copyFile, constants, mkdir, stat, writeFile } from "node:fs/promises";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import type { BackupTarget, Server } from "../engine.ts";
import { pathOf, readBytes, readText, withFile } from "../folder-files.ts";
import { majorOf } from "./programs.ts";
import { readRow, withSession, type Session } from "./psql.ts";
import { autoConf, withoutWaiting } from "./standby-files.ts";
import * as wal from "./wal.ts";

/** It holds the position at which the backup has ended. No replay can stop before that. */
export const backupEndFile = "aether_backup_end";

/** The server needs these folders, but nothing that is in them. */
const emptied = [
  "pg_dynshmem",
  "pg_notify",
  "pg_replslot",
  "pg_serial",
  "pg_snapshots",
  "pg_stat_tmp",
  "pg_subtrans",
  wal.walFolder,
];
const excluded = [...emptied, "postmaster.pid", "base/pgsql_tmp", "backup_label", "tablespace_map", "backup_manifest"];

const controlFile = "global/pg_control";
const controlFileBytes = 8_192;

export function backUp(server: Server, target: BackupTarget): Promise<void> {
  // The functions have had other names before 15.
  const start = majorOf(server) >= 15 ? "pg_backup_start('aether', true)" : "pg_start_backup('aether', true, false)";
  const stop = majorOf(server) >= 15 ? "pg_backup_stop(false)" : "pg_stop_backup(false, false)";
  return withSession(server, async (session) => {
    const segments = await SegmentCopy.begin(server, session, start);
    async function finish(folder: string): Promise<void> {
      const { lsn, labelfile, spcmapfile } = await readRow(session, `select * from ${stop}`);
      if (spcmapfile !== "") throw new Error("a tablespace was made during the backup, and it lies outside the data folder");
      await segments.copyThrough(folder, wal.parseLsn(lsn));
      await writeSmallFiles(server.folder.onNode, folder, segments.timeline);
      await writeFile(join(folder, "backup_label"), String(labelfile), { mode: 0o600 });
      await writeFile(join(folder, backupEndFile), `${String(lsn)}\n`, { mode: 0o600 });
    }
    await target.storeLiveFiles(excluded, finish, (folder) => segments.keepUp(folder));
  });
}

/** Copies the log while the backup runs, so that neither the bound on slots nor the size of the volume limits how long that may take. */
class SegmentCopy {
  readonly timeline: number;
  readonly #dataFolder: string;
  readonly #session: Session;
  readonly #slot: string;
  readonly #segmentBytes: number;
  /** The start of the first segment that is not copied. */
  #next: number;

  static async begin(server: Server, session: Session, start: string): Promise<SegmentCopy> {
    const slot = `aether_backup_${randomBytes(4).toString("hex")}`;
    const row = await readRow(
      session,
      `select lsn, pg_walfile_name(lsn) as file, pg_size_bytes(current_setting('wal_segment_size')) as segment from ${start} lsn`,
    );
    // A slot begins at the last checkpoint. The one before the backup may be further back than the bound allows.
    await session.run(`select pg_create_physical_replication_slot('${slot}', true, true);`);
    return new SegmentCopy(server, session, slot, row);
  }

  private constructor(server: Server, session: Session, slot: string, start: Readonly<Record<string, unknown>>) {
    this.#dataFolder = server.folder.onNode;
    this.#session = session;
    this.#slot = slot;
    this.timeline = wal.timelineOf(String(start["file"]));
    this.#segmentBytes = wal.parseSegmentBytes(start["segment"]);
    this.#next = wal.segmentStart(wal.parseLsn(start["lsn"]), this.#segmentBytes);
  }

  async keepUp(folder: string): Promise<void> {
    const flushed = wal.parseLsn(await this.#session.run("select pg_current_wal_flush_lsn();"));
    await this.copyThrough(folder, wal.segmentStart(flushed, this.#segmentBytes));
  }

  /** Copies each segment that has a byte before `lsn`. The server must have completed them, as it does at the end of a backup. */
  async copyThrough(folder: string, lsn: number): Promise<void> {
    await mkdir(join(folder, wal.walFolder, "archive_status"), { recursive: true, mode: 0o700 });
    while (this.#next < lsn) {
      const name = wal.segmentName(this.timeline, this.#next, this.#segmentBytes);
      const copy = join(folder, wal.walFolder, name);
      const isCopied = await withFile(this.#dataFolder, `${wal.walFolder}/${name}`, async (file) => {
        if ((await file.stat()).size !== this.#segmentBytes) return false;
        await copyFile(pathOf(file), copy, constants.COPYFILE_FICLONE);
        return (await stat(copy)).size === this.#segmentBytes;
      });
      if (isCopied !== true) throw new Error(`PostgreSQL has removed ${name} of its log too early; raise max_slot_wal_keep_size`);
      this.#next += this.#segmentBytes;
      // The server ends the session before it reuses a segment that the slot keeps. So an answer also proves the copy.
      const target = `greatest(restart_lsn, least('${wal.formatLsn(this.#next)}', pg_current_wal_flush_lsn()))`;
      await this.#session.run(
        `select pg_replication_slot_advance(slot_name, ${target}) from pg_replication_slots where slot_name = '${this.#slot}';`,
      );
    }
  }
}

async function writeSmallFiles(dataFolder: string, folder: string, timeline: number): Promise<void> {
  const write = (path: string, content: string | Buffer) =>
    writeFile(join(folder, path), content, { mode: 0o600, encoding: "latin1" });
  for (const name of [...emptied, "global"]) await mkdir(join(folder, name), { recursive: true, mode: 0o700 });
  await write(controlFile, await readControlFile(dataFolder));
  // Without its standby, a restored server would acknowledge no commit.
  await write(autoConf, withoutWaiting((await readText(dataFolder, autoConf)) ?? ""));
  const { text } = await wal.readHistory(dataFolder, timeline);
  if (text !== "") await write(`${wal.walFolder}/${wal.historyName(timeline)}`, text);
}

/** No log repairs this file, and a read can mix it with a write. Two reads that agree have not met one. */
async function readControlFile(dataFolder: string): Promise<Buffer> {
  const read = () => readBytes(dataFolder, controlFile, 0, controlFileBytes);
  for (let tries = 0; tries < 10; tries++) {
    const content = await read();
    if (content !== undefined && (await read())?.equals(content) === true) return content;
  }
  throw new Error(`${controlFile} of the database cannot be read`);
}
