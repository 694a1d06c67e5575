/** Runs PostgreSQL's own programs, from the image or the host that has written the data. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { plainLines } from "@aether/system/internal/start-program";
import type { Execution } from "../../../workloads/runtime/runtime.ts";
import type { Ended } from "../await-end.ts";
import type { Server, Workplace } from "../engine.ts";

const programScript = embed(import.meta.url, "./program.sh");
const clientScript = embed(import.meta.url, "./client.sh");

/** The exit code of a client if the server runs, but lets none of the known superusers in. */
export const noLoginCode = 77;

const loginVariable = /^(?:POSTGRES(?:QL)?_(?:USER|PASSWORD|POSTGRES_PASSWORD)(?:_FILE)?|PGUSER|PGPASSWORD)$/;

export const majorOf = ({ database }: Pick<Workplace, "database">): number => Number(database.version);

/** For a program that needs no server, such as pg_controldata. */
export function startProgram({ exec, folder, database }: Workplace, command: readonly string[]): Promise<Execution> {
  return exec(["sh", "-c", programScript, "sh", folder.inside, database.version, ...command]);
}

/** For psql, pg_dump and the like. The variables PGHOST, PGPORT, PGUSER, PGPASSWORD and PGDATABASE lead it to the server as its superuser. */
export async function startClient(server: Server, command: readonly string[]): Promise<Execution> {
  const { exec, folder, database, environment } = server;
  const execution = await exec([
    "sh",
    "-c",
    clientScript,
    "sh",
    folder.inside,
    database.version,
    sessionOptions(server),
    ...command,
  ]);
  const variables = Object.entries(environment).filter(([name, value]) => loginVariable.test(name) && !value.includes("\n"));
  execution.stdin.write(`${variables.map(([name, value]) => `${name}=${value}\n`).join("")}\n`);
  return execution;
}

/** What a user has set for all sessions must not end ours, make it wait for a standby, or replace a function. */
function sessionOptions(server: Server): string {
  const settings = [
    "statement_timeout=0",
    "lock_timeout=0",
    "idle_in_transaction_session_timeout=0",
    ...(majorOf(server) >= 14 ? ["idle_session_timeout=0"] : []),
    ...(majorOf(server) >= 17 ? ["transaction_timeout=0"] : []),
    "default_transaction_read_only=off",
    "synchronous_commit=local",
    "search_path=pg_catalog",
    "client_min_messages=error",
  ];
  return settings.map((setting) => `-c ${setting}`).join(" ");
}

/** Why it has failed, in one line. */
export function explainEnd({ code, complaints }: Ended): string {
  const lines = plainLines(complaints);
  const faults = lines.filter((line) => /\b(?:ERROR|FATAL|PANIC|error):/.test(line));
  return (faults.at(-1) ?? lines.at(-1) ?? `exit code ${code}`).replace(/^psql:(?:<stdin>:\d+:)? */, "").replaceAll(/ +/g, " ");
}
