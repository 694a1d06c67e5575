import type { Api } from "../../base/context/api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { withConnection } from "../../base/context/connection.ts";

type Use = (api: Api, call: Invocation, shell: Shell) => Promise<number>;

/** Makes a command of `use`. `use` is exposed so that a test can run it without a connection. */
export function withAlerts(use: Use): Run & { readonly use: Use } {
  const run: Run = (call, shell) => withConnection(call, shell, ({ api }) => use(api, call, shell));
  return Object.assign(run, { use });
}
