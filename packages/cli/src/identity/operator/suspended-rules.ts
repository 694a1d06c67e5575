import { clientOf, type Api } from "../../base/context/api.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** A failed read is ignored: the command that has suspended the rules has succeeded. */
export async function warnOfSuspendedRules(api: Api, shell: Shell): Promise<void> {
  const { rules } = await clientOf(api)
    .trustRules.list()
    .catch(() => ({ rules: [] }));
  for (const { name } of rules.filter(({ suspension }) => suspension !== undefined))
    shell.err(`warning: the trust rule ${name} is suspended; to let its jobs log in: aether operator trust resume ${name}\n`);
}
