/** `aether operator logout`. The context stays, so that `aether login` needs no arguments. */
import { rm } from "node:fs/promises";
import { clientOf } from "../../base/context/api.ts";
import { connectContext, givenEndpoint } from "../../base/context/connection.ts";
import type { Context } from "../../base/context/contexts.ts";
import { NoAccess } from "../../base/context/https-api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { chosenContext, isLoginContext } from "./place.ts";

export const run: Run = async (call, shell) => {
  const context = await chosenContext(call, shell);
  const { name } = context;
  if (!(await isLoginContext(shell.home, context)))
    throw new Failure(exit.rejected, `context ${name} is not that of a login`, "aether context list shows the others");
  const fault = await endLogin({ ...context, endpoints: [givenEndpoint(call) ?? context.endpoints].flat() });
  await rm(context.key, { force: true });
  printResult(call, shell, { context: name, confirmed: fault === null }, `logged out of ${name}`);
  if (fault !== null) shell.err(`warning: the key is deleted, but a copy of it would work until it expires: ${fault}\n`);
  return exit.done;
};

/** Resolves with null when the cluster refuses the certificate from now on, and else with why that is not known. */
export async function endLogin(context: Context): Promise<string | null> {
  try {
    const connection = await connectContext(context);
    await clientOf(connection.api)
      .logins.logout({ timeoutMs: 5_000 })
      .finally(() => connection.close());
    return null;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return error instanceof NoAccess ? null : error.message;
  }
}
