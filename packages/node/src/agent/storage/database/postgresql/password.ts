/** psql's `\password` sends only a hash to the server, so no log and no list of sessions can show the password. */
import type { Server } from "../engine.ts";
import { NoLogin } from "../no-login.ts";
import { FailedStatement, sqlText, withSession } from "./psql.ts";

/** A hash allows guessing, so it stays out of the log too. */
const unlogged = [
  "log_statement = none",
  "log_min_error_statement = panic",
  "log_min_duration_statement = -1",
  "log_min_duration_sample = -1",
  "log_transaction_sample_rate = 0",
];

export async function setPassword(server: Server, users: readonly string[], password: string): Promise<string | null> {
  // psql reads the password as a line of its input, and would run a second line.
  if (/[\r\n\0]/.test(password)) return "the password has several lines";
  const work = withSession(server, async ({ run }) => {
    await run(unlogged.map((setting) => `set ${setting};`).join(""));
    if ((await run("select pg_is_in_recovery();")) === "t") return "the server is a standby; change the password on its primary";
    for (const user of users) {
      const ofRole = `from pg_authid where rolname = ${sqlText(user)}`;
      const isMd5 = await run(`select coalesce(rolpassword like 'md5%', false) ${ofRole};`);
      if (isMd5 === "") return `the database has no role ${user}`;
      // A role keeps its kind of hash, because its clients may know no other. The commit waits for a standby, which a promotion then has.
      await run(
        `${isMd5 === "t" ? "set password_encryption = md5;" : "reset password_encryption;"} set synchronous_commit = on;`,
      );
      await run(`select rolname as login ${ofRole} \\gset\n\\password :"login"\n${password}\n${password}`);
    }
    return null;
  });
  return work.catch((error: unknown) => {
    // Any other failure, such as a server that stops, leaves open whether the password is set.
    if (error instanceof NoLogin || error instanceof FailedStatement) return error.message;
    throw error;
  });
}
