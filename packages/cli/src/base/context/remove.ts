import { existsSync } from "node:fs";
import type { Run } from "../terminal/command.ts";
import { confirmByName } from "../terminal/confirm.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { printResult } from "../terminal/result.ts";
import { chooseContext, forgetContext, isImported, readContexts } from "./contexts.ts";
import { clusterFolder } from "../home/home.ts";

/** `aether context remove NAME`. */
export const run: Run = async (call, shell) => {
  const context = chooseContext(await readContexts(shell.home), call.arg("name"), undefined);
  const { name } = context;
  if (isImported(shell.home, context))
    await confirmByName(shell, `this deletes the private key of context ${name}`, name, call.switched("yes"));
  else if (existsSync(clusterFolder(shell.home, name).journal))
    throw new Failure(
      exit.rejected,
      `cluster ${name} is managed from here`,
      `its context goes with it: aether cluster destroy ${name}`,
    );
  await forgetContext(shell.home, name);
  printResult(call, shell, { removed: name }, `removed context ${name}`);
  return exit.done;
};
