/** `aether operator promote` and `demote`. */
import { clientOf, once } from "../../base/context/api.ts";
import { checkedQualifiedName } from "../../base/pki/person.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { changeOperators } from "./record.ts";
import { withConnection } from "../../base/context/connection.ts";

export const run: Run = async (call, shell) => {
  const name = checkedQualifiedName(call.arg("name"));
  const admin = call.command.path.at(-1) === "promote";
  const { index, changed } = await withConnection(call, shell, (connection) =>
    changeOperators(connection, shell.home, () => clientOf(connection.api).operators.setAdmin(name, once({ body: { admin } }))),
  );
  printResult(call, shell, { name, admin, index, changed }, `${name} is ${admin ? "an" : "no"} admin`);
  return exit.done;
};
