/** Runs MariaDB's own programs, from the image or the host that has written the data. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { plainLines } from "@aether/system/internal/start-program";
import type { Execution } from "../../../workloads/runtime/runtime.ts";
import type { Server, Workplace } from "../engine.ts";
import { awaitEnd, type Ended } from "../await-end.ts";
import { NoLogin } from "../no-login.ts";
import { readAnswer } from "../program-output.ts";

/** The server runs, but its programs cannot work with it until somebody acts. The message has the remedy. */
export class Obstacle extends Error {}

const clientScript = embed(import.meta.url, "./client.sh");
const noProgramCode = 69;
const noLoginCode = 77;
const serverProgram = /(?:^|[\s/])(?:mariadbd|mysqld)(?:[-_]safe)?(?=\s|$)/;

/** The options that the service's command gives the server. Of a line for a shell, only those count that the shell leaves as they are. */
export function listServerOptions({ command }: Pick<Workplace, "command">): readonly string[] {
  const at = command.findLastIndex((word) => !word.startsWith("-") && serverProgram.test(word));
  const word = command[at] ?? "";
  if (!/\s/.test(word)) return command.slice(at + 1).filter(() => at >= 0 || command[0]?.startsWith("-"));
  const words = (word.split(serverProgram).at(-1) ?? "").replaceAll(/["']/g, "").split(/\s+/);
  return words.filter((each) => /^--[\w-]+(?:=[^$`;&|]*)?$/.test(each));
}

/** The last one with that name, whole, or "". */
export const findOption = (options: readonly string[], name: RegExp): string =>
  options.findLast((option) => name.test(option)) ?? "";

/** The two options that choose the server's option files. */
export const listFileOptions = (options: readonly string[]): readonly string[] => [
  findOption(options, /^--(?:defaults-file=|no-defaults$)/),
  findOption(options, /^--defaults-extra-file=/),
];

/** For mariadb and mariadb-backup, which get their login before the command's own options. */
export async function startClient(server: Server, command: readonly string[]): Promise<Execution> {
  const options = listServerOptions(server);
  const where = [server.folder.inside, findOption(options, /^--socket=/), ...listFileOptions(options)];
  const execution = await server.exec(["sh", "-c", clientScript, "sh", ...where, ...command]);
  const password = server.environment["MARIADB_ROOT_PASSWORD"] || server.environment["MYSQL_ROOT_PASSWORD"] || "";
  execution.stdin.write(`${password.includes("\n") ? "" : password}\n`);
  return execution;
}

/** It resolves with the rows of all statements, each a list of columns. The server has chosen these texts. */
export async function runSql(server: Server, sql: string): Promise<readonly (readonly string[])[]> {
  const execution = await startClient(server, ["mariadb", "--batch", "--skip-column-names"]);
  execution.stdin.end(sql);
  const answer = await readOutput(server, execution);
  return answer.split("\n").flatMap((line) => (line === "" ? [] : [line.split("\t")]));
}

/** It rejects unless the program ends with 0. */
export async function readOutput(place: Workplace, execution: Execution): Promise<string> {
  const [output, ended] = await Promise.all([readAnswer(execution.stdout), awaitEnd(execution, place.signal)]);
  if (ended.code !== 0) throw explainFailure(place, ended);
  return output;
}

export const restartCommand = ({ environment }: Workplace): string =>
  `aether workload restart ${environment["AETHER_WORKLOAD"] ?? "WORKLOAD"}`;

export function explainFailure(place: Workplace, { code, complaints }: Ended): Error {
  const lines = plainLines(complaints);
  const why = lines.find((line) => /\b(?:ERROR|[Ee]rror|FATAL|Failed)\b/.test(line)) ?? lines.at(-1) ?? `exit code ${code}`;
  if (code === noProgramCode) return new Obstacle(`the program ${why} is missing; install it in the image or on the host`);
  if (code !== noLoginCode) return new Error(`MariaDB: ${why}`);
  return new NoLogin(
    "no known login is an administrator's; set MARIADB_ROOT_PASSWORD to root's present password, " +
      `or let a start under a backup policy make an account: ${restartCommand(place)}`,
  );
}
