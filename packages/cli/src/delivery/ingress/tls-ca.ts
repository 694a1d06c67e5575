import { resolveContext } from "../../base/context/connection.ts";
import { readCredentials } from "../../base/context/credentials.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";

/** `aether ingress tls ca`. */
export const run: Run = async (call, shell) => {
  const { ca } = await readCredentials(await resolveContext(call, shell));
  printResult(call, shell, { ca }, ca.trimEnd());
  return exit.done;
};
