import { contextOf } from "../context/connection.ts";
import { readCredentials } from "../context/credentials.ts";
import type { Run } from "../shell/command.ts";
import { exit } from "../shell/failure.ts";
import { printResult } from "../shell/result.ts";

/** `aether ingress tls ca`. */
export const run: Run = async (call, shell) => {
  const { ca } = await readCredentials(await contextOf(call, shell));
  printResult(call, shell, { ca }, ca.trimEnd());
  return exit.done;
};
