/** MariaDB 10.6 and later (docs/internals/storage/databases.md#mariadb). */
import { PassThrough } from "node:stream";
import { pipeline } from "node:stream/promises";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import type { Execution } from "../../../workloads/runtime/runtime.ts";
import type { BackupTarget, Engine, Server } from "../engine.ts";
import { readBytes, readText } from "../postgresql/data-folder.ts";
import { awaitEnd } from "../postgresql/programs.ts";
import { findLogObstacle, readLog, releaseLog, stopKeepingLog } from "./binary-log.ts";
import { drill } from "./check.ts";
import { setPassword } from "./password.ts";
import { prepare, streamName } from "./prepare.ts";
import { explainFailure, listServerOptions, Obstacle, readOutput, runSql, startClient } from "./programs.ts";

export const mariadb: Engine = {
  recognise,
  findObstacle,
  findLogObstacle,
  backUp,
  readLog,
  releaseLog,
  stopKeepingLog,
  setPassword,
  prepare,
  drill,
};

const smallFilesScript = embed(import.meta.url, "./small-files.sh");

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
  if ((await readText(server.folder.onNode, "master.info")) !== undefined)
    return "it is a replica, and a base backup would lack its place in the primary's log; back the primary up";
  const isElsewhere = (name: string): boolean => !["", "NULL", ".", "./", valueOf("datadir")].includes(valueOf(name));
  const moved = [...settings.keys()].find((name) => /^(?:innodb|aria)_/.test(name) && isElsewhere(name));
  return moved === undefined
    ? null
    : `${moved} puts files outside the data folder, where a restore would not put them; remove it`;
}

async function backUp(server: Server, target: BackupTarget): Promise<void> {
  const stream = new PassThrough();
  const append = async (execution: Execution): Promise<void> => {
    execution.stdin.end();
    stream.once("close", () => execution.kill());
    const [ended] = await Promise.all([awaitEnd(execution, server.signal), pipeline(execution.stdout, stream, { end: false })]);
    if (ended.code !== 0) throw explainFailure(server, ended);
  };
  const write = async (): Promise<void> => {
    await append(await server.exec(["sh", "-c", smallFilesScript, "sh", server.folder.inside]));
    await append(await startClient(server, ["mariadb-backup", "--backup", "--stream=mbstream", "--target-dir=/tmp"]));
  };
  let failure: unknown;
  const exited = write().then(
    () => 0,
    (error: unknown) => {
      if (!stream.destroyed) failure = error;
      return 1;
    },
  );
  void exited.then(() => stream.end());
  try {
    await target.storeStream(streamName, stream, exited);
  } catch (error) {
    // The program's own words say more than its exit code.
    throw failure ?? error;
  } finally {
    stream.destroy();
  }
}
