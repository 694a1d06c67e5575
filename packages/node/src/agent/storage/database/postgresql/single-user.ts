/** Runs a server in single-user mode on data that no instance has. All its settings are on its command line, so none stays in the data. */
import { freemem } from "node:os";
import { basename } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import type { Execution } from "../../../workloads/runtime/runtime.ts";
import type { Stage } from "../engine.ts";
import { readText } from "../folder-files.ts";

const MiB = 2 ** 20;
const script = embed(import.meta.url, "./single-user.sh");

/** `sql` is one line, because a line break ends a statement in this mode. `settings` replace those of the service. */
export async function startSingleUser(
  stage: Stage,
  database: string,
  sql: string,
  settings: readonly string[] = [],
): Promise<Execution> {
  const options = [...(await listStageSettings(stage)), ...settings].flatMap((setting) => ["-c", setting]);
  const execution = await stage.exec([
    "sh",
    "-c",
    script,
    "sh",
    stage.folder.inside,
    stage.database.version,
    database,
    ...options,
  ]);
  execution.stdin.end(`${sql}\n`);
  return execution;
}

/** The service's own, and then those that replace them. */
async function listStageSettings(stage: Stage): Promise<readonly string[]> {
  return [
    ...(await listServiceSettings(stage)),
    // A configuration outside the data names the folder of the running instance.
    `data_directory=${stage.folder.inside}`,
    "archive_mode=off",
    // Only a hot standby needs as many connections and locks as the log's writer had. Prepared transactions need their places anyway.
    "hot_standby=off",
    "max_prepared_transactions=1024",
    `shared_buffers=${chooseBuffersMiB(stage)}MB`,
    "huge_pages=off",
    "wal_recycle=off",
    "synchronous_standby_names=",
    "default_transaction_read_only=off",
    "statement_timeout=0",
    "search_path=pg_catalog",
    "exit_on_error=on",
    "lc_messages=C",
    "log_destination=stderr",
    "log_line_prefix=",
  ];
}

/** A quarter of the limit, as PostgreSQL advises. The instance may be using its memory on the same node, so more than 128 MiB must be free there. */
function chooseBuffersMiB({ memoryLimitBytes = Infinity }: Stage): number {
  const ofNode = Math.max(128 * MiB, freemem() / 8);
  return Math.ceil(Math.min(memoryLimitBytes / 4, ofNode, 1_024 * MiB) / MiB);
}

/** An extension may be needed to read its own records. If a script starts the server, the server's note of its last start has the options. */
async function listServiceSettings({ command, folder }: Stage): Promise<readonly string[]> {
  const at = command.findIndex((word) => basename(word) === "postgres");
  const isDirect = at !== -1 || command[0]?.startsWith("-") === true;
  const noted = Array.from(
    ((await readText(folder.onNode, "postmaster.opts")) ?? "").matchAll(/ "([^"]*)"/g),
    ([, word = ""]) => word,
  );
  const words = isDirect ? command.slice(at + 1) : noted;
  const settings = words.map((word, place) => (words[place - 1] === "-c" ? word : (/^-[-c](.*)/s.exec(word)?.[1] ?? "")));
  // A reference that is still there names what only an instance has, such as its port.
  return settings.filter((setting) => /^[\w.-]+=/.test(setting) && !setting.includes("${"));
}
