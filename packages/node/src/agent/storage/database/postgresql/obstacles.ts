/** The servers that Aether leaves alone. Their volumes are backed up as any other. */
import { randomUUID } from "node:crypto";
import { ifErrno } from "../../../workloads/runtime/container/filling/open-folder.ts";
import type { Server } from "../engine.ts";
import { withFile, withFolder } from "../folder-files.ts";
import { NoLogin } from "../no-login.ts";
import { majorOf } from "./programs.ts";
import { readRow, withSession } from "./psql.ts";
import { writeOwnedFile } from "./standby-files.ts";
import { minimalNote, walFolder } from "./wal.ts";

/** `max_slot_wal_keep_size` came with it. */
const oldestMajor = 13;
/** One for the log's copy, and one while a base backup runs. */
const slotsNeeded = 2;

const factsSql = `
  select pg_is_in_recovery() as "isStandby", current_setting('wal_level') as level,
    current_setting('max_replication_slots')::int -
      (select count(*) from pg_replication_slots where slot_name !~ '^aether_(log|backup_.*)$') as slots,
    (select min(spcname::text) from pg_tablespace where pg_tablespace_location(oid) like '/%') as tablespace`;

export async function findObstacle(server: Server): Promise<string | null> {
  const folder = server.folder.onNode;
  let facts: Readonly<Record<string, unknown>>;
  try {
    facts = await withSession(server, (session) => readRow(session, factsSql));
  } catch (error) {
    if (!(error instanceof NoLogin)) throw error;
    const remedy =
      'set POSTGRES_USER and POSTGRES_PASSWORD to those of a superuser, or add "local all postgres peer" to pg_hba.conf';
    throw new NoLogin(`no superuser can log in by its socket; ${remedy}; psql says: ${error.message.slice(-120)}`, {
      cause: error,
    });
  }
  if (majorOf(server) < oldestMajor) return `PostgreSQL ${server.database.version} is older than ${oldestMajor}; upgrade it`;
  if (await withFile(folder, "patroni.dynamic.json", async () => true))
    return "Patroni manages its slots and timelines; archive its log with pgBackRest, as the template postgres does";
  if (facts["isStandby"] === true) return "it is a standby, or it still replays its log; back its primary up";
  if (facts["level"] === "minimal") {
    await writeOwnedFile(folder, minimalNote, randomUUID());
    return "wal_level = minimal logs too little for a backup; set wal_level = replica, and restart it";
  }
  if (Number(facts["slots"]) < slotsNeeded)
    return `it has fewer than ${slotsNeeded} free replication slots; raise max_replication_slots, and restart it`;
  if (typeof facts["tablespace"] === "string")
    return `the tablespace ${JSON.stringify(facts["tablespace"])} lies outside the data folder; move its tables to pg_default, and drop it`;
  // A link leads the agent nowhere, and below another volume's mount it sees an empty folder.
  const hasLog = await withFolder(folder, [walFolder, "archive_status"], async () => true).catch(
    ifErrno("ENOTDIR", "ELOOP", "ENOENT"),
  );
  return hasLog === true ? null : `${walFolder} lies outside the data folder; stop the database, and move it in`;
}
