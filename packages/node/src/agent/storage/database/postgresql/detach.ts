/** Cuts a copy of the data off from what its original shares with other servers. */
import { readBytes, readText } from "../folder-files.ts";
import { autoConf, writeOwnedFile } from "./standby-files.ts";

/** A server does not start with a setting that its version does not know. */
const settings = [
  // This covers `archive_command` and `archive_library`.
  { line: "archive_mode = 'off'", sinceMajor: 9 },
  // A subscription would move the original's slot at the publisher past rows that the original then never gets.
  { line: "max_logical_replication_workers = '0'", sinceMajor: 10 },
  // A standby would release the log that the original's slot keeps, and delete from the archive.
  { line: "primary_slot_name = ''", sinceMajor: 12 },
  { line: "archive_cleanup_command = ''", sinceMajor: 12 },
  { line: "recovery_end_command = ''", sinceMajor: 12 },
];

/** Without a replication origin, the file has only a magic number and a checksum. */
const emptyOriginsBytes = 8;

/** The last line of this file overrides all other files. core's app-copy/isolate.ts deals with the command line. */
export async function detachCopy(folder: string, version: string): Promise<void> {
  const lines = settings.filter(({ sinceMajor }) => Number(version) >= sinceMajor).map(({ line }) => line);
  if (await mayRunSubscriberExtension(folder)) lines.push("max_worker_processes = '0'");
  const present = (await readText(folder, autoConf)) ?? "";
  await writeOwnedFile(folder, autoConf, [present, ...lines, ""].join("\n"));
}

/**
 * An extension such as pglogical subscribes with background workers of its own, and has no setting that stops them. Each subscriber
 * keeps its progress in a replication origin. A standby runs none, and does not start with fewer workers than its primary.
 */
async function mayRunSubscriberExtension(folder: string): Promise<boolean> {
  for (const name of ["standby.signal", "recovery.conf"]) if ((await readText(folder, name)) !== undefined) return false;
  return (await readBytes(folder, "pg_logical/replorigin_checkpoint", emptyOriginsBytes, 1))?.length === 1;
}
