import { randomUUID } from "node:crypto";
import { apiPaths } from "@aether/core/api/client-paths";
import { loginIdOf } from "@aether/core/operator/person";
import { membersBehind } from "../members/behind.ts";
import type { Written } from "../context/api.ts";
import { connect, type Connection } from "../context/connection.ts";
import { checkedQualifiedName } from "../identity/person.ts";
import type { Run } from "../shell/command.ts";
import { exit, Failure, usage } from "../shell/failure.ts";
import { printResult } from "../shell/result.ts";
import { changeOperators, readLogins, readOperators } from "./record.ts";

/** `aether operator revoke NAME`: done when the entry is committed; says which members were not seen to apply it. */
export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  try {
    const name = await nameOf(call.arg("name"), connection, shell.home);
    const login = loginIdOf(name);
    const path = login === undefined ? apiPaths.operators.revoke(name) : apiPaths.logins.revoke(login);
    const options = { body: { reason: call.text("reason") }, idempotencyKey: randomUUID() };
    const revoke = () => connection.api.call<Written>("POST", path, options);
    const { index, changed } = await changeOperators(connection, shell.home, revoke);
    const pending = await membersBehind(connection, shell.home, index);
    const what = changed ? `revoked ${name} at index ${index}` : `${name} was revoked already`;
    const where = pending.length === 0 ? "every member refuses the certificate" : `not confirmed by ${pending.join(", ")}`;
    printResult(call, shell, { name, index, changed, pending }, `${what}; ${where}`);
    if (login !== undefined) shell.err("note: they can log in again while the provider has them in a group with a role\n");
    if (pending.length > 0) shell.err("note: a member that is down or cut off learns of it when it catches up\n");
    return exit.done;
  } finally {
    connection.close();
  }
};

/** The name in a certificate. An account at the provider stands for its logins, unless a person on record has that name. */
async function nameOf(given: string, connection: Connection, home: string): Promise<string> {
  if (loginIdOf(given) !== undefined) return given;
  const fold = (text: string): string => text.normalize().toLowerCase();
  const names = (await readLogins(connection)).filter(({ account }) => fold(account) === fold(given)).map(({ name }) => name);
  // A tenant's name has no dot.
  if (names[0] === undefined && /@.*\./.test(given))
    throw new Failure(exit.notFound, `${JSON.stringify(given)} is not logged in`, "aether operator list shows who is");
  if (names[0] === undefined) return checkedQualifiedName(given);
  if ((await readOperators(connection, home)).operators.some(({ name }) => name === given)) return given;
  if (new Set(names.map(loginIdOf)).size === 1) return names[0];
  throw usage("several accounts have that name", `choose one of ${[...new Set(names)].join(", ")}`);
}
