/** Sets passwords in MariaDB and MySQL: as root, or as the user itself, because an image may have given root a random password. */
import { hash } from "node:crypto";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { listLogins, type Login } from "@aether/core/internal/storage/database/logins";
import type { Server } from "../engine.ts";
import { readUser, readVariable } from "../logins.ts";
import { awaitEnd } from "../await-end.ts";
import { readAnswer } from "../program-output.ts";
import { findOption, listFileOptions, listServerOptions } from "./programs.ts";

type Run = (sql: string) => Promise<string>;

class Refusal extends Error {}
class LoginRefusal extends Refusal {}

const loginScript = embed(import.meta.url, "./login.sh");
const refusals: Readonly<Record<number, typeof Refusal>> = { 65: Refusal, 77: LoginRefusal };

const sqlText = (value: string): string => `'${value.replaceAll(/['\\]/g, "$&$&")}'`;

export async function setPassword(server: Server, users: readonly string[], password: string): Promise<string | null> {
  const logins = listLogins(server.database.engine, server.environment);
  const root = logins.find(({ isRoot }) => isRoot);
  const own = logins.find(({ isRoot }) => !isRoot);
  try {
    await setAsRoot(server, logIn(server, "root", root), users, password).catch(async (error: unknown) => {
      const user = own && (await readUser(server, own));
      if (!(error instanceof LoginRefusal) || users.length > 1 || user === undefined || user !== users[0]) throw error;
      await setAsUser(server, logIn(server, user, own), password);
    });
    return null;
  } catch (error) {
    if (error instanceof Refusal) return error.message;
    throw error;
  }
}

/** A user has one account for each host that it may come from. MySQL hides a password in its logs by itself. */
async function setAsRoot({ database }: Server, run: Run, users: readonly string[], password: string): Promise<void> {
  const found = await run(`SELECT HEX(User), HEX(Host) FROM mysql.user WHERE User IN (${users.map(sqlText).join(", ")});`);
  const rows = [...found.matchAll(/^([\dA-F]+)\t([\dA-F]*)$/gm)].map((row) =>
    row.slice(1).map((hex) => Buffer.from(hex, "hex").toString()),
  );
  const missing = users.find((user) => !rows.some(([name]) => name === user));
  if (missing !== undefined) throw new Refusal(`the database has no user ${missing}`);
  const accounts = rows.map((row) => row.map(sqlText).join("@"));
  const statement =
    database.engine === "mysql"
      ? `ALTER USER ${accounts.map((account) => `${account} IDENTIFIED BY ${sqlText(password)}`).join(", ")};`
      : `SET ${accounts.map((account) => `PASSWORD FOR ${account} = PASSWORD(${sqlText(password)})`).join(", ")};`;
  await run(`SET sql_log_off = 1, long_query_time = 86400;\n${statement}`);
}

/** Only root can keep a statement out of MariaDB's log, so this one has the password's hash. */
async function setAsUser({ database }: Server, run: Run, password: string): Promise<void> {
  if (database.engine === "mysql") return void (await run(`ALTER USER USER() IDENTIFIED BY ${sqlText(password)};`));
  if (!(await run("SHOW CREATE USER;")).includes(" IDENTIFIED BY PASSWORD "))
    throw new Refusal("only root can change this kind of password; set MARIADB_ROOT_PASSWORD to root's present one");
  await run(`SET PASSWORD = '*${hash("sha1", hash("sha1", password, "buffer")).toUpperCase()}';`);
}

function logIn(server: Server, user: string, login: Login | undefined): Run {
  const options = listServerOptions(server);
  const words = [server.folder.inside, user, findOption(options, /^--socket=/), ...listFileOptions(options)];
  return async (sql) => {
    const password = login === undefined ? "" : await readVariable(server, login.passwordVariable);
    const execution = await server.exec(["sh", "-c", loginScript, "sh", ...words]);
    // The mode decides what a backslash means in a text.
    execution.stdin.end(`${password.replace(/\n.*/s, "")}\nSET sql_mode = '';\n${sql}\n`);
    const [answer, { code, complaints }] = await Promise.all([readAnswer(execution.stdout), awaitEnd(execution, server.signal)]);
    if (code !== 0) throw new (refusals[code] ?? Error)(complaints.trim() || "the server does not answer");
    return answer;
  };
}
