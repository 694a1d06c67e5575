/** Keeps a copy of a replica from its source, which drops the original when a second replica connects with its `server_uuid`. */
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { readText, removeFile } from "../folder-files.ts";
import { writeOwnedFile } from "../postgresql/standby-files.ts";

/** The file of SET PERSIST, which overrides the other option files and the command line. */
const persistedFile = "mysqld-auto.cnf";

/** From version 8 on the source stands in a table, so the copy keeps it, and only does not start to replicate. */
export async function detachCopy(folder: string, version: string): Promise<void> {
  if (version.startsWith("5.")) return removeFile(folder, "master.info");
  const present = parseJson((await readText(folder, persistedFile)) ?? "");
  // Servers write the second format from 8.0.29 on, and all of them read the first.
  const persisted = isRecord(present) ? present : { Version: 1 };
  const options =
    persisted["Version"] === 1
      ? sectionOf(sectionOf(persisted, "mysql_server"), "mysql_server_static_options")
      : sectionOf(persisted, "mysql_static_variables");
  const turnedOn = { Value: "ON", Metadata: { Timestamp: Date.now() * 1_000, User: "", Host: "" } };
  // The new name came with 8.0.26. A server persists both, and the later one would count.
  const names = ["skip_slave_start", "skip_replica_start"];
  const known = version === "8.0" ? "skip_slave_start" : "skip_replica_start";
  for (const name of names) if (name === known || name in options) options[name] = turnedOn;
  await writeOwnedFile(folder, persistedFile, JSON.stringify(persisted));
}

/** Adds the section if it is missing. */
function sectionOf(parent: Record<string, unknown>, name: string): Record<string, unknown> {
  const section = isRecord(parent[name]) ? parent[name] : {};
  parent[name] = section;
  return section;
}
