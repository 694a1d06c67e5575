/** Runs SQL by the server's own psql, as its superuser. The statements go through a pipe, so no command line shows them. */
import { randomUUID } from "node:crypto";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import type { Server } from "../engine.ts";
import { awaitEnd } from "../await-end.ts";
import { NoLogin } from "../no-login.ts";
import { explainEnd, noLoginCode, startClient } from "./programs.ts";

export interface Session {
  /** Each statement ends with a semicolon. It resolves with the rows as lines, with "|" between the columns. An error ends the session. */
  readonly run: (sql: string) => Promise<string>;
}

export class FailedStatement extends Error {}

/** Of psql. A lost connection has another. */
const failedStatementCode = 3;
const answerCharsMax = 4 * 2 ** 20;
const psql = ["psql", "-XAtqw", "--set=ON_ERROR_STOP=1", "--set=VERBOSITY=terse", "--file=-"];

/** Any text as a constant of SQL, whatever the server's settings are. */
export const sqlText = (text: string): string =>
  `E'${text
    .replaceAll(/['\\]/g, "$&$&")
    .replaceAll("\n", String.raw`\n`)
    .replaceAll("\r", String.raw`\r`)}'`;

export const runSql = (server: Server, sql: string): Promise<string> => withSession(server, (session) => session.run(sql));

/** The one row of a query without its semicolon, by the names of the columns. The caller must check the values. */
export async function readRow(session: Session, query: string): Promise<Readonly<Record<string, unknown>>> {
  const row = parseJson(await session.run(`select row_to_json(found) from (${query}) found;`));
  if (!isRecord(row)) throw new Error("PostgreSQL has answered with no row");
  return row;
}

/** One connection for all of `work`, which runs one thing at a time. */
export async function withSession<T>(server: Server, work: (session: Session) => Promise<T>): Promise<T> {
  const execution = await startClient(server, psql);
  const ended = awaitEnd(execution, server.signal);
  ended.catch(() => undefined);
  const chunks = execution.stdout.setEncoding("utf8")[Symbol.asyncIterator]();
  async function run(sql: string): Promise<string> {
    const endMark = `${randomUUID()}\n`;
    // The lone semicolon ends a last statement that lacks its own.
    execution.stdin.write(`${sql}\n;\n\\echo ${endMark}`);
    let answer = "";
    while (!answer.endsWith(endMark)) {
      const chunk = await chunks.next();
      if (chunk.done === true) {
        const end = await ended;
        if (end.code === noLoginCode) throw new NoLogin(explainEnd(end));
        throw new (end.code === failedStatementCode ? FailedStatement : Error)(`PostgreSQL: ${explainEnd(end)}`);
      }
      answer += String(chunk.value);
      if (answer.length > answerCharsMax) throw new Error("PostgreSQL's answer is too long");
    }
    return answer.slice(0, -endMark.length).replace(/\n$/, "");
  }
  try {
    const result = await work({ run });
    execution.stdin.end();
    await ended;
    return result;
  } catch (error) {
    // A container's engine may not pass the kill on, but psql also ends with its input.
    execution.stdin.end();
    execution.kill();
    throw error;
  }
}
