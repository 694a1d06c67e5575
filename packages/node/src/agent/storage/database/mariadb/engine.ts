/** MariaDB 10.6 and later (docs/internals/storage.md). */
import type { Engine, Server } from "../engine.ts";
import { readBytes, readText, removeFile } from "../folder-files.ts";
import { NoLogin } from "../no-login.ts";
import { backUp } from "./base-backup.ts";
import { findLogObstacle, markLog, probeLogFiles, readLog, readLogFiles, releaseLog, stopKeepingLog } from "./binary-log.ts";
import { drill } from "./check.ts";
import { boundLog } from "./own-log.ts";
import { setPassword } from "./password.ts";
import { prepare } from "./prepare.ts";
import { listServerOptions, Obstacle, readOutput, runSql, startClient } from "./programs.ts";

export const mariadb: Engine = {
  recognise,
  findObstacle,
  findLogObstacle,
  backUp,
  readLog,
  readLogFiles,
  markLog,
  releaseLog,
  boundLog,
  stopKeepingLog,
  detachCopy,
  setPassword,
  prepare,
  drill,
};

const settingsSql = `
  SELECT VARIABLE_NAME, GLOBAL_VALUE, GLOBAL_VALUE_ORIGIN FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME IN
    ('version', 'datadir', 'skip_networking', 'wsrep_on', 'innodb_data_home_dir', 'innodb_log_group_home_dir', 'innodb_undo_directory',
    'aria_log_dir_path');`;

async function recognise(folder: string): ReturnType<Engine["recognise"]> {
  const table = await readBytes(folder, "mysql/db.frm", 51, 4);
  if (table?.length !== 4 || (await readBytes(folder, "aria_log_control", 0, 1)) === undefined) return null;
  const noted = (await readText(folder, "mariadb_upgrade_info")) ?? (await readText(folder, "mysql_upgrade_info"));
  // Without that note, the definition of a system table tells the version that has made it, such as 101119.
  const id = table.readUInt32LE();
  const version = /^\d\d\.\d\d?(?=\.)/.exec(noted ?? "")?.[0] ?? `${Math.floor(id / 10_000)}.${Math.floor(id / 100) % 100}`;
  return { engine: "mariadb", version };
}

async function findObstacle(server: Server): Promise<string | null> {
  let rows: readonly (readonly string[])[];
  try {
    rows = await runSql(server, settingsSql);
    const probe = await startClient(server, ["mariadb-backup", "--version"]);
    probe.stdin.end();
    await readOutput(server, probe);
  } catch (error) {
    // The files of a log that is off lack the server's writes.
    if (error instanceof NoLogin && !(await probeLogFiles(server))) return error.message;
    if (error instanceof Obstacle) return error.message;
    throw error;
  }
  const settings = new Map(rows.map(([name = "", value = "", origin]) => [name.toLowerCase(), { value, origin }]));
  const valueOf = (name: string): string => settings.get(name)?.value ?? "";
  // The entry point of the official image fills a new database by a server without a port, and keeps some of that out of the log.
  const isClosedByService = listServerOptions(server).some((option) => /^--skip.networking/.test(option));
  if (valueOf("skip_networking") === "ON" && settings.get("skip_networking")?.origin === "COMMAND-LINE" && !isClosedByService)
    throw new Error("the image is still setting the database up");

  if (/^10\.[0-5]\./.test(valueOf("version"))) return "this MariaDB is older than 10.6; upgrade it";
  if (valueOf("wsrep_on") === "ON") return "it is a member of a Galera cluster, which a restore of one member would split";
  if (await isReplica(server.folder.onNode))
    return "it is a replica, and a base backup would lack its place in the primary's log; back the primary up";
  if (await hasRemoteTable(server))
    return "a table has a DATA DIRECTORY, where a restore would not put it; copy it into a table without one, and drop it";
  const isElsewhere = (name: string): boolean => !["", "NULL", ".", "./", valueOf("datadir")].includes(valueOf(name));
  const moved = [...settings.keys()].find((name) => /^(?:innodb|aria)_/.test(name) && isElsewhere(name));
  return moved === undefined
    ? null
    : `${moved} puts files outside the data folder, where a restore would not put them; remove it`;
}

/** The second file lists the connections that have names. It stays, empty, when the last one is removed. */
async function isReplica(folder: string): Promise<boolean> {
  if ((await readText(folder, "master.info")) !== undefined) return true;
  return ((await readText(folder, "multi-master.info")) ?? "").trim() !== "";
}

/** A primary drops the original when a second replica connects with its `server_id`. */
async function detachCopy(folder: string): Promise<void> {
  for (const name of ["master.info", "multi-master.info"]) await removeFile(folder, name);
}

/** Such a table leaves a link file in its database's folder. A restored server would follow it, and not open the restored table. */
async function hasRemoteTable(server: Server): Promise<boolean> {
  const listing = await server.exec(["sh", "-c", 'ls "$0"/*/*.isl 2>/dev/null | head -n 1', server.folder.inside]);
  listing.stdin.end();
  return (await readOutput(server, listing)).trim() !== "";
}
