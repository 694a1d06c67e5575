/** The SQL of a primary that has a standby. */
import { setTimeout as sleep } from "node:timers/promises";
import { waitUntil } from "@aether/system/internal/wait";
import type { Server } from "../engine.ts";
import type { Inspection } from "../standby-engine.ts";
import { readText } from "../folder-files.ts";
import { readRow, runSql, sqlText, withSession, type Session } from "./psql.ts";
import { logSlot, setBound } from "./slot.ts";
import { autoConf, namePrefix, readControl } from "./standby-files.ts";
import { readHistory } from "./wal.ts";

export interface Primary {
  readonly login: { readonly user: string; readonly password: string };
  readonly systemId: string;
  /** The history file of its timeline. */
  readonly history: string;
  /** Its postmaster.opts. */
  readonly commandLine: string;
  /** By name. The log carries no change of these. */
  readonly settingsFiles: Readonly<Record<string, string>>;
  /** From where it keeps the log for the repository. */
  readonly logKeptFrom: string | null;
}

export const standbySlot = "aether_standby";
export const settingsFiles = ["postgresql.conf", autoConf, "pg_hba.conf", "pg_ident.conf"];

const caughtUpBytes = 16 * 2 ** 20;
const confirmMs = 2_000;
const waitingCommits = "('on', 'remote_apply', 'true', 'yes', '1')";

/** Each is a condition in SQL, and what to tell the user while it holds. */
const obstacles = [
  ["current_setting('max_wal_senders') in ('0', '1')", "it needs wal_level = replica, and max_wal_senders of at least 2"],
  ["current_setting('max_replication_slots') in ('0', '1')", "it needs max_replication_slots of at least 2"],
  ["pg_is_in_recovery()", "the server is itself a standby; promote it"],
  ["current_setting('fsync') = 'off'", "with fsync = off a power cut damages the data; remove that setting"],
  [
    `current_setting('synchronous_standby_names') !~ '^(${namePrefix}\\w*)?$'`,
    "it has a synchronous_standby_names of its own; remove that setting",
  ],
  [
    `exists (select from pg_settings where name = 'synchronous_standby_names' and source = 'command line')`,
    "its command sets synchronous_standby_names; remove that option",
  ],
  [
    `exists (select from pg_db_role_setting, unnest(setconfig) setting where setting like 'synchronous_commit=%'
      and lower(split_part(setting, '=', 2)) not in ${waitingCommits})`,
    "a role or a database has a synchronous_commit that waits for no standby; reset that setting",
  ],
  [
    `exists (select from (select setting from pg_file_settings where lower(name) = 'synchronous_commit' order by seqno desc limit 1) newest
      where lower(setting) not in ${waitingCommits})`,
    "its synchronous_commit waits for no standby; remove that setting",
  ],
  ["exists (select from pg_tablespace where oid >= 16384)", "a standby copies no tablespaces; move their tables to pg_default"],
] as const;

const voidingOption = /synchronous[_-](?:standby[_-]names|commit=['"]?(?!['"]|on\b|remote_apply|true|yes|1))/i;

export const overridesWaiting = (command: readonly string[]): boolean => command.some((word) => voidingOption.test(word));

/** A slot that still has its log stays, because a former primary may need all of that. */
export async function keepLog(server: Server): Promise<void> {
  const slot = `from pg_replication_slots where slot_name = '${standbySlot}'`;
  await runSql(
    server,
    `select pg_drop_replication_slot(slot_name) ${slot} and coalesce(wal_status, 'lost') = 'lost';
    select pg_create_physical_replication_slot('${standbySlot}', true) where not exists (select ${slot})`,
  );
}

export function stopKeepingLog(server: Server): Promise<void> {
  return withSession(server, async (session) => {
    await session.run(`select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name = '${standbySlot}'`);
    if (!(await isLogCopied(session))) await setBound(session, null);
  });
}

/** The server has one bound for all slots, which the copy of the log sets where there is one. Without any, the agent gives the slot up itself. */
async function boundLog(session: Session, retainedBytesMax: number): Promise<void> {
  if (!(await isLogCopied(session))) await setBound(session, Math.ceil(retainedBytesMax / 2 ** 20));
  await session.run(`
    select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name = '${standbySlot}' and not active
      and current_setting('max_slot_wal_keep_size') = '-1' and pg_current_wal_lsn() - restart_lsn > ${retainedBytesMax}`);
}

const isLogCopied = async (session: Session): Promise<boolean> =>
  (await session.run(`select exists (select from pg_replication_slots where slot_name = '${logSlot}')`)) === "t";

export function inspect(server: Server, standbyId: string, retainedBytesMax: number): Promise<Inspection<Primary>> {
  const sender = senderOf(standbyId);
  return withSession(server, async (session) => {
    await boundLog(session, retainedBytesMax);
    const row = await readRow(
      session,
      `select case ${obstacles.map(([condition], at) => `when ${condition} then ${at}`).join(" ")} end as obstacle,
        exists (select from pg_replication_slots where slot_name = '${standbySlot}' and wal_status <> 'lost') as has_log,
        exists (select ${sender} and pg_current_wal_flush_lsn() - flush_lsn < ${caughtUpBytes}) as is_caught_up,
        current_setting('synchronous_standby_names') = ${sqlText(standbyId)} as is_awaited,
        (select restart_lsn from pg_replication_slots where slot_name = '${logSlot}') as log_kept_from, session_user`,
    );
    // psql prints this itself, so the password reaches no log of the server.
    const password = (await session.run('\\echo `printf =%s "$PGPASSWORD"`')).slice(1);
    const files = await describeFiles(server.folder.onNode);
    const ofCommand = overridesWaiting([files.commandLine])
      ? "its command's synchronous_commit waits for no standby; remove that option"
      : null;
    return {
      obstacle: typeof row["obstacle"] === "number" ? (obstacles[row["obstacle"]]?.[1] ?? null) : ofCommand,
      hasLostLog: row["has_log"] !== true,
      isCaughtUp: row["is_caught_up"] === true,
      isAwaited: row["is_awaited"] === true,
      description: {
        ...files,
        login: { user: String(row["session_user"]), password },
        logKeptFrom: typeof row["log_kept_from"] === "string" ? row["log_kept_from"] : null,
      },
    };
  });
}

const senderOf = (standbyId: string): string =>
  `from pg_stat_replication where application_name = ${sqlText(standbyId)} and state = 'streaming'
    and pid = (select active_pid from pg_replication_slots where slot_name = '${standbySlot}')`;

async function describeFiles(folder: string): Promise<Omit<Primary, "login" | "logKeptFrom">> {
  const { systemId = "", timeline = 1 } = (await readControl(folder)) ?? {};
  const contents: Record<string, string> = {};
  for (const name of settingsFiles) {
    const text = await readText(folder, name);
    if (text !== undefined) contents[name] = text;
  }
  return {
    systemId,
    history: (await readHistory(folder, timeline)).text,
    commandLine: (await readText(folder, "postmaster.opts")) ?? "",
    settingsFiles: contents,
  };
}

/**
 * Sessions wait only once the checkpointer has read the setting, which it does between two checkpoints. A new session that has the setting
 * shows that the checkpointer has been signalled. The first checkpoint may have begun before it noticed that, but the second has not.
 */
export function confirm(server: Server, standbyId: string): Promise<boolean> {
  return withSession(server, async (session) => {
    if ((await session.run("show synchronous_standby_names")) !== standbyId) return false;
    const end = await session.run("checkpoint; checkpoint; select pg_current_wal_flush_lsn()");
    const hasFlushed = `select exists (select ${senderOf(standbyId)} and sync_state = 'sync' and flush_lsn >= ${sqlText(end)})`;
    return await waitUntil(async () => (await session.run(hasFlushed)) === "t", confirmMs, { everyMs: 50 });
  });
}

/** A standby first replays its backlog. */
export function flush(server: Server): Promise<void> {
  const hasBacklog = `select pg_is_in_recovery() and pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn() > ${caughtUpBytes}`;
  return withSession(server, async (session) => {
    while ((await session.run(hasBacklog)) === "t" && (await session.run("select pg_is_wal_replay_paused()")) === "f")
      await sleep(200);
    await session.run("checkpoint");
  });
}
