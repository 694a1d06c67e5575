/** A physical standby of PostgreSQL: its first copy, its server, and its promotion (docs/internals/storage.md). */
import { basename, dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { RunningStandby, StandbyEngine, StandbySite } from "../standby-engine.ts";
import { findServerProcess } from "../server-process.ts";
import { readText, removeFile } from "../folder-files.ts";
import { awaitEnd } from "../await-end.ts";
import { readAnswer } from "../program-output.ts";
import { explainEnd, startProgram } from "./programs.ts";
import { runSql, sqlText } from "./psql.ts";
import { logSlot } from "./slot.ts";
import { readControl, readRun, setAwaited, withoutWaiting, writeOwnedFile } from "./standby-files.ts";
import * as ofPrimary from "./standby-primary.ts";
import { settingsFiles, standbySlot, type Primary } from "./standby-primary.ts";

const signalFile = "standby.signal";
/** The primary's postmaster.opts. A promotion after a boot needs its options, and cannot ask the primary. */
const commandFile = "aether_primary.opts";
const primaryPort = 5432;
const pollMs = 20;

/** A standby stops its replay where the primary has raised one of these above its own. By their names in pg_controldata's output. */
const limits = {
  max_connections: "max_connections",
  max_worker_processes: "max_worker_processes",
  max_wal_senders: "max_wal_senders",
  max_prepared_xacts: "max_prepared_transactions",
  max_locks_per_xact: "max_locks_per_transaction",
};

export const standby: StandbyEngine<Primary> = {
  readRun,
  setAwaited,
  overridesWaiting: ofPrimary.overridesWaiting,
  keepLog: ofPrimary.keepLog,
  stopKeepingLog: ofPrimary.stopKeepingLog,
  inspect: ofPrimary.inspect,
  confirm: ofPrimary.confirm,
  flush: ofPrimary.flush,
  socketName: `.s.PGSQL.${primaryPort}`,
  canFollow,
  seed,
  async adopt(folder, primary) {
    await copySettings(folder, primary);
    await writeOwnedFile(folder, signalFile, "");
  },
  async disown(folder) {
    // Without this file a standby is the user's own.
    if ((await readText(folder, commandFile)) === undefined) return;
    for (const name of [signalFile, commandFile]) await removeFile(folder, name);
  },
  start,
  isPromoted: async (folder) =>
    (await readText(folder, signalFile)) === undefined && (await readControl(folder))?.state === "shut-down",
};

/** After a clean shutdown the checkpoint is the last record. So the new primary has all records if its history leaves ours after that one. */
async function canFollow(folder: string, { systemId, history }: Primary): Promise<boolean> {
  const control = await readControl(folder);
  if (control?.state !== "shut-down" || control.systemId !== systemId) return false;
  const [, high, low] = new RegExp(String.raw`^${control.timeline}\t([\dA-F]{1,8})/([\dA-F]{1,8})\t`, "m").exec(history) ?? [];
  return high !== undefined && control.checkpoint < (BigInt(`0x${high}`) << 32n) + BigInt(`0x${low}`);
}

async function seed(site: StandbySite, primary: Primary, onPercent: (percent: number) => void): Promise<void> {
  await writePassword(site, primary);
  const options = [
    "--wal-method=stream",
    `--slot=${standbySlot}`,
    "--checkpoint=fast",
    "--no-manifest",
    "--progress",
    "--no-password",
  ];
  // Under the standby's name, the copy's stream of the log would pass for a standby that has caught up.
  const target = [`--pgdata=${site.folder.inside}`, `--dbname=${connectionText(site, primary, `${site.standbyId}_copy`)}`];
  const execution = await startBeside(site, primary.commandLine, ["pg_basebackup", ...options, ...target]);
  execution.stderr.on("data", (chunk: Buffer) => {
    const percent = [...chunk.toString().matchAll(/\((\d+)%\)/g)].at(-1)?.[1];
    if (percent !== undefined) onPercent(Math.min(100, Number(percent)));
  });
  const end = await awaitEnd(execution, site.signal);
  if (end.code !== 0) throw new Error(`its first copy has failed: ${explainEnd(end)}`);
}

/** A host may have the programs outside its PATH. They lie beside the primary's server then, if this host is set up as the primary's. */
async function startBeside(site: StandbySite, commandLine: string, command: readonly string[]) {
  const [server = ""] = splitCommandLine(commandLine);
  const folder = ["postgres", "postmaster"].includes(basename(server)) ? dirname(server) : "/usr/bin";
  const execution = await startProgram(site, ["sh", "-c", 'export PATH="$0:$PATH" LC_MESSAGES=C; exec "$@"', folder, ...command]);
  execution.stdin.end();
  return execution;
}

/** PostgreSQL puts each argument in quotes, and escapes nothing. */
const splitCommandLine = (line: string): readonly string[] =>
  Buffer.from(line, "latin1").toString().replace(/"?\n$/, "").split(/"? "/);

function connectionText({ link }: StandbySite, { login }: Primary, applicationName: string): string {
  const fields = {
    host: link.inside,
    port: String(primaryPort),
    user: login.user,
    passfile: `${link.inside}/pgpass`,
    // An empty password overrules the service's own PGPASSWORD, and leads to the file.
    password: "",
    application_name: applicationName,
  };
  return Object.entries(fields)
    .map(([name, value]) => `${name}='${value.replaceAll(/['\\]/g, "\\$&")}'`)
    .join(" ");
}

function writePassword({ link }: StandbySite, { login }: Primary): Promise<void> {
  const line = `*:*:*:*:${login.password.replaceAll(/[:\\]/g, "\\$&")}\n`;
  return writeOwnedFile(link.onNode, "pgpass", Buffer.from(line).toString("latin1"));
}

async function copySettings(folder: string, primary: Primary): Promise<void> {
  const files = [
    ...settingsFiles.map((name) => [name, primary.settingsFiles[name]] as const),
    [commandFile, primary.commandLine] as const,
  ];
  for (const [name, content] of files) {
    const wanted = content && withoutWaiting(content);
    if (wanted !== undefined && wanted !== (await readText(folder, name))) await writeOwnedFile(folder, name, wanted);
  }
}

async function start(site: StandbySite, primary: Primary | undefined): Promise<RunningStandby<Primary>> {
  const folder = site.folder.onNode;
  if (primary !== undefined) await Promise.all([writePassword(site, primary), copySettings(folder, primary)]);
  // Only the server's own user reaches its socket, and a promotion must not depend on a password.
  await writeOwnedFile(site.link.onNode, "hba", "local all all trust\n");
  // No server runs on this data. The pid of an earlier one may be any process's in a new container.
  for (const name of ["postmaster.pid", "promote"]) await removeFile(folder, name);
  const commandLine = (await readText(folder, commandFile)) ?? "";
  const settings = { ...(await readLimits(site, commandLine)), ...listOwnSettings(site, primary) };
  const options = Object.entries(settings).flatMap(([name, value]) => ["-c", `${name}=${value}`]);
  const command = ["postgres", ...splitCommandLine(commandLine).slice(1), "-D", site.folder.inside, ...options];
  const execution = await startBeside(site, commandLine, command);
  execution.stdout.resume();
  const ended = awaitEnd(execution, site.signal).then(explainEnd, () => "it was stopped");
  return { ended, update: (next) => update(site, next), promote: () => promote(site, ended) };
}

async function readLimits(site: StandbySite, commandLine: string): Promise<Readonly<Record<string, string>>> {
  const execution = await startBeside(site, commandLine, ["env", "LC_ALL=C", "pg_controldata", site.folder.inside]);
  const [output, end] = await Promise.all([readAnswer(execution.stdout), awaitEnd(execution, site.signal)]);
  if (end.code !== 0) throw new Error(`its data cannot be read: ${explainEnd(end)}`);
  const valueOf = (label: string): string => new RegExp(String.raw`^${label} setting: +(\d+)$`, "m").exec(output)?.[1] ?? "";
  return Object.fromEntries(Object.entries(limits).map(([label, name]) => [name, valueOf(label)]));
}

/** These come last, and so overrule the service's. The standby has no network, and runs none of the user's commands. */
const listOwnSettings = (site: StandbySite, primary: Primary | undefined) => ({
  data_directory: site.folder.inside,
  listen_addresses: "",
  unix_socket_directories: site.link.inside,
  port: primaryPort + 1,
  hba_file: `${site.link.inside}/hba`,
  ssl: "off",
  logging_collector: "off",
  log_destination: "stderr",
  // Its last line is the reported fault. With a time in it, each new attempt would be an event in the cluster's log.
  log_line_prefix: "",
  archive_mode: "off",
  restore_command: "",
  archive_cleanup_command: "",
  recovery_end_command: "",
  recovery_min_apply_delay: 0,
  // A primary ignores the target that a recovery by hand has left in its settings. A standby would stop there.
  recovery_target: "",
  recovery_target_lsn: "",
  recovery_target_name: "",
  recovery_target_time: "",
  recovery_target_xid: "",
  recovery_target_timeline: "latest",
  hot_standby: "on",
  hot_standby_feedback: "off",
  fsync: "on",
  // The agent kills the server, which would leave its segments in the node's /dev/shm.
  dynamic_shared_memory_type: "mmap",
  primary_conninfo: primary === undefined ? "" : connectionText(site, primary, site.standbyId),
  primary_slot_name: standbySlot,
  // The primary's agent takes these messages as the sign of life.
  wal_receiver_status_interval: "1s",
  wal_receiver_timeout: "10s",
  wal_retrieve_retry_interval: "500ms",
});

/** The slot of the repository's log follows the primary's, so a promotion leaves no gap. Any other slot is a former primary's. */
async function update(site: StandbySite, primary: Primary): Promise<boolean> {
  const { logKeptFrom } = primary;
  await Promise.all([writePassword(site, primary), copySettings(site.folder.onNode, primary)]);
  const position = `least(${sqlText(logKeptFrom ?? "0/0")}::pg_lsn, pg_last_wal_replay_lsn())`;
  const isKept = `slot_name = '${logSlot}' and ${logKeptFrom !== null} and coalesce(wal_status, 'lost') <> 'lost'`;
  const answer = await runSql(
    site,
    `select pg_reload_conf();
    select pg_drop_replication_slot(slot_name) from pg_replication_slots where not (${isKept});
    select pg_create_physical_replication_slot('${logSlot}', true)
      where ${logKeptFrom !== null} and not exists (select from pg_replication_slots);
    select pg_replication_slot_advance(slot_name, ${position}) from pg_replication_slots where restart_lsn < ${position};
    select pg_is_wal_replay_paused()`,
  );
  return answer.endsWith("t");
}

/** As `pg_ctl promote` and `pg_ctl stop` do it. Writes wait meanwhile, and each program in a container would add to that. */
async function promote(site: StandbySite, ended: Promise<string>): Promise<void> {
  const folder = site.folder.onNode;
  const pause = async (): Promise<void> => {
    const why = await Promise.race([ended, sleep(pollMs, null)]);
    if (why !== null) throw new Error(`its server has ended in the promotion: ${why}`);
  };
  // A server deletes a request that it finds at its start.
  while ((await readRun(folder))?.phase !== "ready") await pause();
  const server = await findServerProcess(folder, (await readRun(folder))?.pid ?? 0);
  if (server === undefined) throw new Error("its server cannot be found among the node's processes");
  if ((await readText(folder, signalFile)) !== undefined) {
    await writeOwnedFile(folder, "promote", "");
    process.kill(server.pid, "SIGUSR1");
  }
  while ((await readControl(folder))?.state !== "in-production") await pause();
  process.kill(server.pid, "SIGINT");
  const why = await ended;
  if (!(await standby.isPromoted(folder))) throw new Error(`its server has not shut down after the promotion: ${why}`);
}
