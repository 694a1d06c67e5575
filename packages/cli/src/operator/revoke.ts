import { randomUUID } from "node:crypto";
import { apiPaths } from "@aether/core/api/client-paths";
import { membersBehind } from "../members/behind.ts";
import type { Written } from "../context/api.ts";
import { connect } from "../context/connection.ts";
import { checkedQualifiedName } from "../identity/person.ts";
import type { Run } from "../shell/command.ts";
import { exit } from "../shell/failure.ts";
import { printResult } from "../shell/result.ts";
import { changeOperators } from "./record.ts";

/** `aether operator revoke NAME`: done when the entry is committed; says which members were not seen to apply it. */
export const run: Run = async (call, shell) => {
  const name = checkedQualifiedName(call.arg("name"));
  const connection = await connect(call, shell);
  try {
    const options = { body: { reason: call.text("reason") }, idempotencyKey: randomUUID() };
    const revoke = () => connection.api.call<Written>("POST", apiPaths.operators.revoke(name), options);
    const { index, changed } = await changeOperators(connection, shell.home, revoke);
    const pending = await membersBehind(connection, shell.home, index);
    const what = changed ? `revoked ${name} at index ${index}` : `${name} was revoked already`;
    const where = pending.length === 0 ? "every member refuses the certificate" : `not confirmed by ${pending.join(", ")}`;
    printResult(call, shell, { name, index, changed, pending }, `${what}; ${where}`);
    if (pending.length > 0) shell.err("note: a member that is down or cut off learns of it when it catches up\n");
    return exit.done;
  } finally {
    connection.close();
  }
};
