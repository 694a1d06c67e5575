/** Cuts a copy of the data off from what its original shares with other servers. */
import { readText } from "../folder-files.ts";
import { autoConf, writeOwnedFile } from "./standby-files.ts";

const settings = [
  // This covers `archive_command` and `archive_library`.
  "archive_mode = 'off'",
  // A subscription would move the original's slot at the publisher past rows that the original then never gets.
  "max_logical_replication_workers = '0'",
  // A standby would release the log that the original's slot keeps, and delete from the archive.
  "primary_slot_name = ''",
  "archive_cleanup_command = ''",
  "recovery_end_command = ''",
];

/** The last line of this file overrides all other files. core's app-copy/isolate.ts deals with the command line. */
export async function detachCopy(folder: string): Promise<void> {
  const present = (await readText(folder, autoConf)) ?? "";
  await writeOwnedFile(folder, autoConf, [present, ...settings, ""].join("\n"));
}
