/**
 * The physical replication slot for which the server keeps the log that the repository lacks, and the bound on that.
 *
 * `max_slot_wal_keep_size` holds also while the agent is dead, but it holds for all slots. So Aether sets it only while the user has neither a
 * slot nor a bound. In any case the agent moves its own slot on when that is too far behind.
 */
import { rename } from "node:fs/promises";
import { withFile, withFolder } from "../folder-files.ts";
import { readRow, sqlText, type Session } from "./psql.ts";
import { formatLsn } from "./wal.ts";

/** A standby has a slot of the same name, so that the copy goes on after a promotion. */
export const logSlot = "aether_log";

const bound = "max_slot_wal_keep_size";
/** It has the bound's value in MiB if Aether has set that. */
const ownBound = `aether.${bound}`;

/** A slot that has exceeded the bound keeps nothing any more, and is made anew. */
const createSlotSql = `
  select pg_drop_replication_slot(slot_name) from pg_replication_slots
  where slot_name = '${logSlot}' and (restart_lsn is null or wal_status = 'lost');
  select pg_create_physical_replication_slot('${logSlot}', true)
  where not exists (select from pg_replication_slots where slot_name = '${logSlot}');`;

export async function keepLog(session: Session, retainedBytesMax: number): Promise<void> {
  await setBound(session, Math.ceil(retainedBytesMax / 2 ** 20));
  await session.run(createSlotSql);
}

/** The server may then remove the segments before the one that holds `lsn`. A slot never moves back. */
export async function advanceSlot(session: Session, lsn: number): Promise<void> {
  const target = `'${formatLsn(Math.max(0, lsn))}'::pg_lsn`;
  await session.run(`
    select pg_replication_slot_advance(slot_name, ${target}) from pg_replication_slots
    where slot_name = '${logSlot}' and restart_lsn < ${target} and wal_status <> 'lost';`);
}

export async function dropSlot(session: Session): Promise<void> {
  await session.run(`select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name = '${logSlot}';`);
  await setBound(session, null);
}

/**
 * With `wal_level = minimal` or `max_replication_slots = 0` a server refuses to start while a slot exists, and only a running one can drop that.
 * Such a start has noted its options, and ended before it wrote its control file. The slot goes also after the few other faults that do so:
 * the agent makes it again, and the log has a gap only if the server removes a needed segment before that.
 */
export async function removeSlotAfterFailedStart(folder: string): Promise<void> {
  const readTime = (path: string) => withFile(folder, path, async (file) => (await file.stat()).mtimeMs);
  const hasFailed = ((await readTime("postmaster.opts")) ?? 0) > ((await readTime("global/pg_control")) ?? Infinity);
  const mayRun = (await readTime("postmaster.pid")) !== undefined;
  if (!hasFailed || mayRun) return;
  await withFolder(folder, ["pg_replslot"], async (slots) => {
    // The server deletes a folder with this ending at its start.
    if ((await slots.inspect(logSlot)) !== undefined) await rename(slots.at(logSlot), slots.at(`${logSlot}.tmp`));
  });
}

/** Null takes Aether's bound away. */
export async function setBound(session: Session, mebibytes: number | null): Promise<void> {
  const { present, isOwn, isFree, hasOtherSlots } = await readRow(
    session,
    `select setting as present, setting = current_setting('${ownBound}', true) as "isOwn",
       setting = '-1' and source <> 'command line' as "isFree",
       exists (select from pg_replication_slots where not temporary and not starts_with(slot_name, 'aether_')) as "hasOtherSlots"
     from pg_settings where name = '${bound}'`,
  );
  const wanted = hasOtherSlots === true || mebibytes === null ? "-1" : String(mebibytes);
  if (wanted === present || !(isOwn === true || isFree === true)) return;
  if ((await session.run("select current_setting('allow_alter_system', true);")) === "off") return;
  const alter = (name: string): string =>
    wanted === "-1" ? `alter system reset ${name};` : `alter system set ${name} = ${sqlText(wanted)};`;
  // ALTER SYSTEM takes only names that the session knows.
  await session.run(`set ${ownBound} = ''; ${alter(ownBound)} ${alter(bound)} select pg_reload_conf();`);
}
