/**
 * Turns MariaDB's binary log on at a start of its instance. The server reads the option file in MARIADB_HOME, so neither the image nor the
 * service's file changes.
 */
import { chmod, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { homeOf } from "../../../workloads/runtime/account.ts";
import type { Inputs, Task } from "../../../workloads/runtime/runtime.ts";
import { ifUnreachable, listDataFolders } from "../data-folders.ts";
import { withFolder } from "../folder-files.ts";
import { listMounts } from "../mounts.ts";
import { hasCrashedWithLog, ownLogName } from "./own-log.ts";

const folderName = ".aether-mariadb";
/** An option that turns the log on or off, or would rename Aether's so that nobody purges it, outside a comment. */
const namesLog = /^[^#\n]*(?<!sql_)log[-_](?:bin|basename)(?![-\w])/m;

/**
 * With a log the server commits by that log, so only `sync-binlog` keeps an acknowledged row through a power cut. It would also refuse
 * triggers and functions of ordinary accounts, for a reason that holds only for a log of statements. Only whole files are purged, so
 * two of them must fit the smallest bound (log/bound.ts).
 */
const logOptions = [
  "[mariadbd]",
  `log-bin = ${ownLogName}`,
  "binlog-format = ROW",
  "sync-binlog = 1",
  "log-bin-trust-function-creators = 1",
  "max-binlog-size = 16M",
];

/**
 * Root's password may be random, or may have changed. So the owner of the data files, who can read them all anyway, gets an account by the
 * socket. The image's own first server, which has no port, may make that account itself. An account of that name with a password stays as it is.
 */
const accountSql = [
  "IF NOT @@skip_networking AND NOT EXISTS (SELECT 1 FROM mysql.user WHERE User = 'mysql' AND plugin <> 'unix_socket') THEN",
  "SET sql_log_bin = 0;",
  "CREATE USER IF NOT EXISTS mysql@localhost IDENTIFIED VIA unix_socket;",
  "GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR, BINLOG ADMIN ON *.* TO mysql@localhost;",
  "END IF;",
].join(" ");

/** By name. `home` is the folder in which the server sees them. A process that names its own option file can include log.cnf. */
export function listOptionFiles(
  home: string,
  wishes: { readonly log: boolean; readonly account: boolean },
): Record<string, string> {
  const options = [
    ...(wishes.log ? [`!include ${home}/log.cnf`] : []),
    ...(wishes.account ? ["[mariadbd]", `init-file = ${home}/account.sql`] : []),
    // The server has read these files already. It reads them again, so that the user's own settings win.
    "!include /etc/my.cnf",
    "!include /etc/mysql/my.cnf",
  ];
  return { "my.cnf": `${options.join("\n")}\n`, "log.cnf": `${logOptions.join("\n")}\n`, "account.sql": `${accountSql}\n` };
}

/** Writes the option files, and resolves with what the start gets besides its own inputs. */
export async function prepareBinaryLog(task: Task, wanted: "on" | "off"): Promise<Pick<Inputs, "environment" | "files">> {
  const { kind, environment, command, container, files: ownFiles } = task.template;
  // The server reads only one such folder.
  if ("MARIADB_HOME" in environment || "MYSQL_HOME" in environment) return { environment: {}, files: [] };
  if (wanted === "off" && !(await needsLogToRecover(task))) return { environment: {}, files: [] };
  const home = join(kind === "container" ? "/" : homeOf(task), folderName);
  const ownOptions = [...command, ...(container?.args ?? []), ...ownFiles.map(({ content }) => content)];
  // The user of a process has another name, and mariadb-install-db has given it an account.
  const wishes = { log: !ownOptions.some((text) => namesLog.test(text)), account: kind === "container" };
  const files: Inputs["files"][number][] = [];
  for (const [name, content] of Object.entries(listOptionFiles(home, wishes))) {
    const source = join(task.folder, `mariadb-${name}`);
    await rm(source, { force: true });
    await writeFile(source, content);
    await chmod(source, 0o644);
    files.push({ path: `${folderName}/${name}`, source, mode: 0o644 });
  }
  return { environment: { MARIADB_HOME: home }, files };
}

/** After a crash only the log tells which prepared transactions were committed. Without it the server refuses to start. */
async function needsLogToRecover(task: Task): Promise<boolean> {
  for (const { top } of [...listMounts([task]).values()].flat()) {
    for (const path of (await listDataFolders(top).catch(ifUnreachable)) ?? []) {
      const steps = path === "" ? [] : path.split("/");
      if (await withFolder(top, steps, (folder) => hasCrashedWithLog(String(folder.at(".")))).catch(ifUnreachable)) return true;
    }
  }
  return false;
}
