import type { Connection } from "../../base/context/connection.ts";
import { ownTenant, mayBeScoped } from "../../base/pki/person.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { unknownNames, type Named } from "./unknown-names.ts";

/** Prints the warnings to stderr, and returns them for the output of `-o json`. */
export function warn(shell: Shell, warnings: readonly string[] = []): readonly string[] {
  for (const warning of warnings) shell.err(`warning: ${printable(warning)}\n`);
  return warnings;
}

export async function warnOfUnknownNames(
  { api, context }: Connection,
  shell: Shell,
  all: readonly Named[],
  tenant: string | undefined,
  comingSecrets: readonly string[] = [],
): Promise<readonly string[]> {
  const own = await ownTenant(context);
  // To somebody with a scope, a used service of another application would look missing.
  const seesAllServices = !(await mayBeScoped(context));
  return warn(shell, await unknownNames(api, all, tenant ?? own, own, comingSecrets, seesAllServices));
}
